// Addresses of a node's interfaces on Volcengine: pool.json and cloud agree whoever is killed when, and whatever the cloud refuses.

import { expect, test as plain } from "vitest";
import { parseIp } from "#core/address/address.ts";
import type { Supply, Work } from "#broker/addresses/supply.ts";
import { BrokerError } from "#core/errors.ts";
import { compareWithCloud } from "#provision/difference.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import { Countdown } from "#test/clouds/volcengine/lag.ts";
import { type FillingNode, fillingNode } from "#test/kit/filling-node.ts";

const test = plain.concurrent;

/** Two interfaces beside the primary and the first one. */
const SMALL = { maxEnis: 4 };

interface Process {
  readonly supply: Supply;
  readonly work: Work;
}

async function growAndShrink({ supply, work }: Process): Promise<void> {
  const [first = ""] = await supply.take(2, work);
  expect(await supply.giveBack([first], work)).toEqual([first]);
}

/** pool.json gives away exactly what the interfaces have; answers how many each has. */
function agreed(node: FillingNode): readonly number[] {
  const interfaces = node.interfaces();
  expect(node.pool().ips?.toSorted()).toEqual(interfaces.flat().toSorted());
  return interfaces.map((ips) => ips.length);
}

test("it begins with one interface's addresses, takes those of others, gives them back, and leaves nothing", async () => {
  await using node = await fillingNode();
  expect(agreed(node)).toEqual([20, 0, 0, 0, 0, 0, 0]);
  await growAndShrink(node.start());
  expect(agreed(node)).toEqual([20, 0, 20, 0, 0, 0, 0]);
  const { signal } = new AbortController();
  expect(await compareWithCloud(node.cloud.open(), node.pool(), signal)).toEqual([]);
  const { supply, work } = node.start();
  expect(await supply.take(9, work)).toHaveLength(5);
  expect(agreed(node)).toEqual([20, 20, 20, 20, 20, 20, 20]);
  await expect(supply.take(1, work)).rejects.toMatchObject({ code: "cloud-limit" });
  await node.cloud.teardown();
  expect(node.cloud.fake.audit()).toMatchObject({ clean: true });
  expect(node.cloud.fake.log.unexpected).toEqual([]);
});

test.each(["before", "after", "during"] as const)(
  "killed %s any call, the next start brings every interface to where it was going",
  async (when) => {
    await using node = await fillingNode(SMALL);
    for (let call = 1, isOver = false; !isOver; call++) {
      isOver = await growAndShrink(node.start({ call, when })).then(
        () => true,
        (thrown: Error) => {
          expect(thrown.message).toBe("killed");
          return false;
        },
      );
      const routed = node.interfaces().flat();
      expect(routed, "what is given away is routed").toEqual(
        expect.arrayContaining([...(node.pool().ips ?? [])]),
      );
      const { supply, work } = node.start();
      await supply.resume(work);
      agreed(node);
      await supply.giveBack(
        supply.blocks().map(({ name }) => name),
        work,
      );
      expect(agreed(node)).toEqual([20, 0, 0]);
    }
  },
);

test("an interface keeps its addresses where somebody has just got one, also after a kill", async () => {
  await using node = await fillingNode(SMALL);
  const { supply, work } = node.start();
  const [name = ""] = await supply.take(1, work);
  const ip = parseIp(node.interfaces()[1]?.[3] ?? "") ?? expect.unreachable();
  const dying = node.start({ call: 1, when: "after" });
  await expect(dying.supply.giveBack([name], dying.work)).rejects.toThrow("killed");
  expect(node.pool().ips).not.toContain(ip);
  node.space.takeAll([ip]);
  await supply.resume(work);
  expect(await supply.giveBack([name], work)).toEqual([]);
  expect(agreed(node)).toEqual([20, 20, 0]);
});

test("what was cut off is asked for again by the same request", async () => {
  await using node = await fillingNode(SMALL);
  for (const change of [
    ({ supply, work }: Process) => supply.take(1, work),
    ({ supply, work }: Process) => supply.giveBack([node.asked[0]?.eniID ?? ""], work),
  ]) {
    const before = node.asked.length;
    await expect(change(node.start({ call: 2, when: "after" }))).rejects.toThrow("killed");
    const { supply, work } = node.start();
    await supply.resume(work);
    const [first, again] = node.asked.slice(before);
    expect(again).toEqual(first);
    agreed(node);
  }
});

test("answers of the cloud that are old or lost are not taken for what the interfaces have", async () => {
  await using node = await fillingNode({ ...SMALL, settings: { stale: { polls: 3 } } });
  const { fake } = node.cloud;
  const { supply, work } = node.start();
  for (const kind of ["lost-after", "fail-before"] as const) {
    fake.faults.plan({ call: "any-mutating", nth: 1, kind });
    const names = await supply.take(2, work);
    expect(agreed(node)).toEqual([20, 20, 20]);
    const filled = names.flatMap((name) => fake.regionNamed().enis.get(name) ?? []);
    const before = filled.map(({ view }) => view);
    fake.faults.plan({ call: "any-mutating", nth: 1, kind });
    expect(await supply.giveBack(names, work)).toEqual(names);
    expect(agreed(node)).toEqual([20, 0, 0]);
    // Others have the addresses now; and a part of the cloud that is late still shows them on the interfaces.
    const addresses = before.flatMap(({ secondaryIps }) => secondaryIps);
    fake.change({ kind: "take-addresses", subnet: node.pool().subnetID, addresses });
    for (const [index, eni] of filled.entries())
      eni.stale = { view: before[index] ?? eni.view, countdown: new Countdown({ polls: 3 }, 0) };
  }
  await supply.take(2, work);
  expect(agreed(node)).toEqual([20, 20, 20]);
});

test("a request that arrives late takes nothing from an interface that was filled again", async () => {
  await using node = await fillingNode(SMALL);
  const { supply, work } = node.start();
  const [eniID = ""] = await supply.take(1, work);
  const emptied = { eniID, addresses: 0, token: "late" };
  const about = { node: "node-1", eniIDs: [eniID], blocks: [] };
  const machine = { platform: "volcengine", ...provisioningOf(node.pool())?.node };
  const ask = () => work.hands.fill({ ...about, machine }, emptied, work.signal);
  expect(await ask()).toEqual([]);
  const before = node.interfaces()[1];
  await work.hands.fill(
    { ...about, machine },
    { ...emptied, addresses: 20, token: "new" },
    work.signal,
  );
  await expect(ask()).rejects.toMatchObject({ code: "cloud-unavailable" });
  expect(before).toEqual([]);
  expect(agreed(node)).toEqual([20, 20, 0]);
});

test("a limit of the cloud leaves the node as it was, and is told", async () => {
  await using node = await fillingNode(SMALL);
  const { supply, work } = node.start();
  const [group] = node.cloud.fake.regionNamed().securityGroups.keys();
  node.cloud.fake.change({ kind: "security-group", id: group, ipQuota: 30 });
  await expect(supply.take(1, work)).rejects.toMatchObject({
    code: "cloud-limit",
    message: expect.stringContaining("SecurityGroupIp"),
  });
  expect(agreed(node)).toEqual([20, 0, 0]);
});

test("who may not take addresses away from an interface goes on giving them", async () => {
  await using node = await fillingNode(SMALL);
  const { supply, work } = node.start();
  const names = await supply.take(1, work);
  const fill = () => Promise.reject(new BrokerError("cloud-denied", "not allowed"));
  const denied = { ...work, hands: { ...work.hands, fill } };
  await expect(supply.giveBack(names, denied)).rejects.toMatchObject({ code: "cloud-denied" });
  expect(agreed(node)).toEqual([20, 20, 0]);
  await supply.take(1, work);
  expect(agreed(node)).toEqual([20, 20, 20]);
});

test("an interface that another machine has by now stays as it is there", async () => {
  await using node = await fillingNode(SMALL);
  const { supply, work } = node.start();
  const [name = ""] = await supply.take(1, work);
  const eni = node.cloud.fake.regionNamed().enis.get(name) ?? expect.unreachable();
  eni.view = { ...eni.view, instanceId: "i-another" };
  await expect(supply.giveBack([name], work)).rejects.toMatchObject({
    code: "cloud-conflict",
    message: expect.stringContaining("i-another"),
  });
  expect(eni.view.secondaryIps).toHaveLength(20);
});
