// A node whose central store accepts connections and never answers: it serves, and starts, as if there were none.
import { expect, test } from "vitest";
import { type CentralServer, centralServers } from "#test/kit/central-server.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { oneOf } from "#test/kit/sweep.ts";
import { bindGuest } from "./dhcp-clients.ts";
import { addPod, addressOf, callNetwork } from "./runtime.ts";

const PODS = 8;
/** Whoever waits for a silent store gives up after 10 s at the soonest; on an idle machine nothing here takes a tenth of that. */
const LIMIT_MS = 9_500;

async function nodeWith(open: (typeof centralServers)[string]) {
  const opened: CentralServer[] = [];
  const node = await startNode({
    async prepare(node, undo) {
      const { namespace, env } = node;
      const store = undo.use(await open({ namespace, ip: "127.0.0.1" }));
      opened.push(store);
      env["COCOON_NET_STORE"] = store.url;
      await node.cocoonNet("cluster", "init", "--parent", "10.94.0.0/16");
    },
  });
  const [store] = opened;
  if (store === undefined) throw new Error("the node was made without a store");
  return { node, store };
}

async function inTime<Result>(what: string, work: () => Promise<Result>): Promise<Result> {
  const begun = performance.now();
  const result = await work();
  expect(performance.now() - begun, `milliseconds for ${what}`).toBeLessThan(LIMIT_MS);
  return result;
}

test.each(oneOf(Object.entries(centralServers)))(
  "%s stands still: ADD, DEL, a guest's ACK and a start of the broker do not wait for it",
  async (_, open) => {
    const { node, store } = await nodeWith(open);
    await using _node = node;
    await using net = await namespaces("first", "pod");
    const first = addressOf(await addPod(node, { id: "first", namespace: net.first }));
    const mirrored = (ip: string) =>
      waitFor(
        async () => (await node.cocoonNet("leases", "--cluster")).includes(`${ip} `) || undefined,
        { what: `${ip} in the store` },
      );
    await mirrored(first);

    store.signal("SIGSTOP");
    for (let index = 0; index < PODS; index++) {
      const pod = { id: `pod-${index}`, namespace: net.pod };
      await inTime("ADD", () => addPod(node, pod));
      expect((await inTime("DEL", () => callNetwork(node, "DEL", pod))).code).toBe(0);
    }
    const guest = await node.plugGuest("guest", "02:00:5e:10:00:05");
    await using client = await bindGuest("udhcpc", guest, node.folder);
    const ip = await inTime("a guest's first ACK", () => client.address());
    await inTime("a guest's renewal", () => client.renew());

    await node.broker.kill();
    await node.broker.start();
    expect(await node.lease(first)).toMatchObject({ state: "leased" });
    const pod = { id: "late", namespace: net.pod };
    const late = addressOf(await inTime("ADD after a start", () => addPod(node, pod)));

    store.signal("SIGCONT");
    for (const address of [ip, late]) await mirrored(address);
  },
);
