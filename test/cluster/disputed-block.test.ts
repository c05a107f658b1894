// What a node still answers while another machine claims some or all of its addresses.

import { expect, test } from "vitest";
import { type Ip, ip } from "#core/address/address.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import { nodePool } from "#core/space/pool.ts";
import type { Facts } from "#core/holdings/verdict.ts";
import { compareAddresses } from "#broker/moves/moved-addresses.ts";
import { freeBlocks, markLeaving } from "#cluster/growth/further-blocks.ts";
import { readBlocks } from "#cluster/registration.ts";
import { put } from "#test/kit/central-client.ts";
import { testCluster } from "#test/kit/central-store.ts";
import { joinAs } from "#test/kit/join-as.ts";
import { poolFileOf } from "#test/kit/moving-node.ts";
import { BOOT, container, mac, stamp } from "#test/core/lease-fixtures.ts";
import { servicesOn } from "#test/kit/services-on.ts";

const subnet = parsePrefix("10.9.0.0/29")!;
const further = { subnet: parsePrefix("10.9.1.0/30")!, gateway: ip("10.9.1.1") };
const pool = nodePool({ subnet, gateway: ip("10.9.0.1"), blocks: [further] });

function startNode() {
  let facts: Facts = {};
  const { containers, vms: guests } = servicesOn({ pool, facts: () => facts });
  async function add(id: string, ...requested: Ip[]) {
    const attachment = { netns: `/run/netns/${id}`, stamp: stamp(1, BOOT) };
    const outcome = await containers.attach({
      owner: container(id),
      attachment,
      pool,
      requested,
      strict: false,
    });
    return outcome.kind === "refused" ? outcome.error.code : outcome.leases[0]?.ip;
  }
  const bind = async (last: number, address: string) =>
    (await guests.bind({ mac: mac(last), ip: ip(address), mode: "init-reboot", seconds: 60 })).kind;
  return { guests, add, bind, report: (news: Facts) => void (facts = news) };
}

test("a disputed block keeps its leases and makes no new one, while the other block serves", async () => {
  const { guests, add, bind, report } = startNode();
  await add("old");
  await bind(1, "10.9.0.3");
  await bind(2, "10.9.0.4");
  await guests.release({ mac: mac(2), ip: ip("10.9.0.4") });
  report({ withheld: [subnet] });
  expect([await add("old"), await bind(1, "10.9.0.3")]).toEqual(["10.9.0.2", "bound"]);
  expect([await add("new"), await add("next")]).toEqual(["10.9.1.2", "pool-exhausted"]);
  expect(await add("named", ip("10.9.0.5"))).toBe("address-unavailable");
  expect(await bind(3, "10.9.0.5")).toBe("refused");
  expect(guests.offer({ mac: mac(2) })).toEqual({ kind: "exhausted" });
  report({});
  expect(await add("next")).toBe("10.9.0.5");
});

test("a node that waits for its old session answers an ADD only with the address that the interface holds", async () => {
  const { add, report } = startNode();
  await add("vm");
  report({ conflict: { code: "old-session", why: "waiting" } });
  expect(await add("vm")).toBe("10.9.0.2");
  await expect(add("vm", ip("10.9.0.5"))).rejects.toThrow("waiting");
  await expect(add("new")).rejects.toThrow("waiting");
});

test("a node that releases a disputed block leaves it with its recorded owner", async () => {
  await using cluster = await testCluster();
  const one = { ...(await joinAs(cluster, { node: "one" })), node: "one" };
  const two = await joinAs(cluster, { node: "two" });
  const before = await readBlocks(cluster.store, cluster.keys);
  await markLeaving(cluster, one, [two.subnet]);
  await freeBlocks(cluster, one, [two.subnet]);
  expect(await readBlocks(cluster.store, cluster.keys)).toEqual(before);
});

test("a moved address's lost key is restored even if its home node claims it while the cloud is asked", async () => {
  await using cluster = await testCluster();
  const host = { ...(await joinAs(cluster, { node: "host" })), node: "host" };
  const moved = ip("10.9.0.2");
  const key = cluster.keys.single(moved);
  const blocks = [{ subnet: "10.9.0.0/24", gateway: ip("10.9.0.1"), ips: [moved] }];
  const compare = (meanwhile?: () => Promise<unknown>) =>
    compareAddresses(cluster, host, { ...poolFileOf("host", 7), blocks }, async (ips) => {
      await meanwhile?.();
      return new Set(ips);
    });
  const claim = () => put(cluster.store, key, JSON.stringify({ node: "home", epoch: 1 }));
  await expect(compare(claim)).rejects.toMatchObject({ code: "stale-call" });
  await compare();
  expect((await cluster.store.get([key]))[0]?.value).toContain("host");
});
