// Release 0.3.0 refuses the ledger of a node with policies, and opens it after the manual's steps.

import { readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { expect, test } from "vitest";
import { answers, sh } from "#test/e2e/linux-vm.ts";
import { DIST } from "#test/kit/broker-process.ts";
import { client } from "#test/kit/client-packet.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { ROUTER_IP } from "#test/kit/node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { buildRelease } from "#test/upgrade/releases.ts";
import { addNode, openSite } from "#test/upgrade/site.ts";

const REFUSAL = "written by a later release";

async function openNode(stack: AsyncDisposableStack, env: Record<string, string> = {}) {
  const node = await addNode(await openSite(stack), 1, DIST);
  const cli = (line: string) => node.cocoonNet(...line.split(" "));
  await cli("adopt --subnet 10.94.0.0/28 --manage-iptables");
  Object.assign(node.env, env);
  const { broker, vms } = await node.startBroker();
  return {
    node,
    cli,
    broker,
    vms,
    tables: () => sh(node, "nft list tables"),
    run: async (build: string) => {
      if (broker.ended() === undefined) await broker.stop();
      await node.install(build);
      await broker.start();
    },
    attach: async (name: string, flags = "") => {
      const namespace = stack.use(await namespaces(name))[name]!;
      await sh(node, `ip link add v-${name} type veth peer name eth0 netns ${namespace.name}`);
      const { ip, mac, gateway } = await node.json(`vm attach ${name} --port v-${name}${flags}`);
      await sh(
        { namespace },
        `ip link set eth0 address ${mac} up; ip address add ${ip}/28 dev eth0; ip route add default via ${gateway}`,
      );
      return { namespace, ip };
    },
  };
}

const getsOut = (vm: Parameters<typeof answers>[0]) =>
  waitFor(() => answers(vm, ROUTER_IP), { what: "the router's answer" });

async function manualsCommands(): Promise<string> {
  const page = await readFile(new URL("../../docs/reference/policies.md", import.meta.url), "utf8");
  return /## Going back.*?```sh\n(.*?)```/s.exec(page)![1]!;
}

test("going back to 0.3.0 opens no VM silently", async () => {
  const old = await buildRelease("2e6e37c4");
  await using stack = new AsyncDisposableStack();
  const { node, cli, broker, vms, tables, run, attach } = await openNode(stack);
  const ip = await vms.boot(client(1));
  await cli(`vm set db --mac ${client(1)} --policy closed`);
  await cli("vm remove db");
  await cli(`vm set off --mac ${client(2)} --policy public`);
  const job = await attach("job", " --policy closed");
  const web = await attach("web", " --policy open");

  await expect(run(old)).rejects.toThrow(REFUSAL);
  await getsOut(web);
  expect(await answers(job, ROUTER_IP)).toBe(false);

  await run(DIST);
  expect(await node.json("leases")).toContainEqual(
    expect.objectContaining({ ip, policy: "closed" }),
  );
  const env = { ...node.env, PATH: `${dirname(node.command[0]!)}:${process.env["PATH"]}` };
  await node.namespace.exec(["sh", "-ec", await manualsCommands()], { env });
  // Without the restart, the tables would cut off every new address.
  await expect(run(old)).rejects.toThrow(REFUSAL);

  await run(DIST);
  await run(old);
  expect(await tables()).not.toContain("cocoon-net-policy");
  expect(await node.json("leases")).toMatchObject(
    [ip, job.ip, web.ip].map((one) => ({ ip: one, state: "leased" })),
  );
  await getsOut(job);
  await getsOut(await node.addPod("new"));
  expect(broker.logs()).not.toContain("damaged");

  await run(DIST);
  expect(await node.json("vm attach job --port v-job --policy closed")).toMatchObject({
    ip: job.ip,
  });
  expect(await answers(job, ROUTER_IP)).toBe(false);
});

test("0.3.0 refuses a node whose only policy is the default in its environment", async () => {
  const old = await buildRelease("2e6e37c4");
  await using stack = new AsyncDisposableStack();
  const { node, tables, run, attach } = await openNode(stack, { COCOON_NET_VM_POLICY: "closed" });
  const job = await attach("job");

  await expect(run(old)).rejects.toThrow(REFUSAL);
  expect(await answers(job, ROUTER_IP)).toBe(false);

  delete node.env["COCOON_NET_VM_POLICY"];
  await run(DIST);
  await run(old);
  expect(await tables()).not.toContain("cocoon-net-policy");
  await getsOut(job);
});
