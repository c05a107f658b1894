// The demo: a node with default settings serves a container and a VM, survives a kill, and follows a VM's life cycle.
import { numberedSteps, seconds, type Steps } from "./steps.ts";
import type { Tenant } from "./tenant.ts";
import { LIFE_STEPS, bootFirstVm, showLifeCycle } from "./vm-life.ts";
import { openWebRelay } from "./web-relay.ts";
import { startContainerd, type Container } from "#test/containerd/containerd.ts";
import { startBroker, type BrokerProcess } from "#test/kit/broker-process.ts";
import { joinUplink, layOutNode, type Node } from "#test/kit/node.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const SUBNET = "10.88.100.0/24";
const GATEWAY = "10.88.100.1";
const IPV6_PREFIX = "fd00:88::/64";
const STEPS = 12 + LIFE_STEPS;
const KEEP = process.env["DEMO_KEEP"] === "1";
/** Port 0 takes any free port. */
const WEB_PORT = Number(process.env["DEMO_PORT"] ?? 0);
/** demo.sh links the machine's own network namespace here. */
const OUTSIDE = "/run/outside";

/** What Ctrl-C does. */
let interrupt = (): void => process.exit(130);

type Tenants = { container: Container; tenant: Tenant };

async function demonstrate(steps: Steps): Promise<void> {
  await using folder = await temporaryFolder();
  await using net = await namespaces("node", "uplink");
  const node = await steps.step("create a node: a network namespace with an uplink", async () => {
    await joinUplink(net.node, net.uplink);
    return layOutNode({ namespace: net.node, folder: folder.path });
  });
  using web = KEEP ? await openWebRelay(OUTSIDE, net.node.path, WEB_PORT) : undefined;
  const adopt = [
    "adopt",
    "--platform",
    "local",
    "--subnet",
    SUBNET,
    "--ipv6-prefix",
    IPV6_PREFIX,
    "--node-name",
    "demo",
    "--manage-iptables",
  ];
  const adopted = await steps.step(`cocoon-net ${adopt.join(" ")}`, () => node.cocoonNet(...adopt));
  steps.show(adopted);
  await using broker = await steps.step("start cocoon-net daemon", () =>
    startBroker({ ...node, flags: web === undefined ? [] : ["--web-addr", web.address] }),
  );
  const { paths } = node;
  await using containerd = await steps.step("start containerd", () =>
    startContainerd({ ...node, conflists: paths.conflists, plugins: paths.plugins }),
  );
  const container = await steps.step("run a container with ctr run --cni", () =>
    containerd.runContainer("demo"),
  );
  await using tenant = await bootFirstVm(steps, node);
  await showIpv6(steps, node, { container, tenant });
  await surviveKill(steps, node, broker, { container, tenant });
  await using lastVm = await showLifeCycle(steps, node, tenant);
  if (web !== undefined) await keepRunning(web.address);
  await steps.step("delete the container and the VM; cocoon-net teardown", async () => {
    await container.remove();
    await lastVm[Symbol.asyncDispose]();
    await broker.stop();
    await node.cocoonNet("teardown");
  });
}

function keepRunning(address: string): Promise<void> {
  console.log(
    `\nThe node keeps running. Open http://${address}/ in a browser. Press Ctrl-C to end the demo.`,
  );
  return new Promise((resolve) => (interrupt = resolve));
}

async function showIpv6(steps: Steps, node: Node, { container, tenant }: Tenants): Promise<void> {
  const twinOf = async (ip: string): Promise<string> =>
    JSON.parse(await node.cocoonNet("why", ip, "--output", "json")).ipv6;
  const shown = await steps.step("ping from the container to the VM over IPv6", async () => {
    const own = await twinOf(await container.address());
    const other = await twinOf(await tenant.address());
    await tenant.addIpv6(other);
    await waitFor(() => container.exec(["ping", "-c", "1", "-W", "1", other]).catch(() => false), {
      what: `an answer of ${other}`,
    });
    return `container ${own}, ${tenant.kind} ${other}`;
  });
  steps.show(shown);
}

async function surviveKill(
  steps: Steps,
  node: Node,
  broker: BrokerProcess,
  { container, tenant }: Tenants,
): Promise<void> {
  const before = await steps.step("ping between the node, the container and the VM", () =>
    pingAll(node, { container, tenant }),
  );
  steps.show(`container ${before.container}, ${tenant.kind} ${before.tenant}`);
  const pid = broker.pid();
  await steps.step(`kill -9 ${pid} (the broker) and ping again`, async () => {
    await broker.kill();
    await pingAll(node, { container, tenant });
  });
  await steps.step("start cocoon-net daemon again", () => broker.start());
  const after = await steps.step("check that every address is unchanged", async () => {
    const status = await node.cocoonNet("status");
    const leases = await node.cocoonNet("leases");
    for (const ip of [before.container, before.tenant]) {
      if (!leases.includes(ip)) {
        throw new Error(`${ip} is not among the leases after the restart:\n${leases}`);
      }
    }
    const now = await pingAll(node, { container, tenant });
    if (now.container !== before.container || now.tenant !== before.tenant) {
      throw new Error(`addresses changed: ${JSON.stringify({ before, now })}`);
    }
    return { status, leases };
  });
  steps.show(after.status);
  steps.show(after.leases);
}

async function pingAll(
  { namespace }: Node,
  { container, tenant }: Tenants,
): Promise<{ container: string; tenant: string }> {
  const found = { container: await container.address(), tenant: await tenant.address() };
  for (const ip of [found.container, found.tenant]) {
    await namespace.exec(["ping", "-c", "1", "-w", "60", ip]);
  }
  await container.exec(["ping", "-c", "1", "-W", "10", found.tenant]);
  await tenant.ping(found.container);
  await tenant.ping(GATEWAY);
  return found;
}

// Process 1 of its namespace gets no signal that it does not ask for; its end is the end of all it started.
for (const signal of ["SIGINT", "SIGTERM"] as const) {
  process.on(signal, () => interrupt());
}
const steps = numberedSteps(STEPS);
try {
  await demonstrate(steps);
  console.log(`the demo is over after ${seconds(steps.elapsed())}; nothing of it is left`);
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  console.error("demo: failed; the step above says where");
  process.exitCode = 1;
}
