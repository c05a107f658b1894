// The verbs that the plugin and the operator bring: each through the built plugin, or the API.

import { waitFor } from "#test/kit/wait-for.ts";
import { container } from "#test/kit/book.ts";
import { leasesOf } from "#test/kit/contradictions.ts";
import { NETWORK, NO_WAIT, addressOf, succeeded } from "#test/kit/plugin-call.ts";
import { type Scenario, nothing } from "./scenario.ts";
import type { LeasingNode } from "#test/kit/leasing-node.ts";

/** GC is about a network of its own, so that it leaves the other containers alone. */
const SWEPT_NETWORK = "sweptnet";

const holder = (id: string, network = NETWORK) => container(id, network);

const addAct = async (node: LeasingNode, id: string): Promise<void> => {
  node.book.asked(holder(id));
  const done = await node.call({ verb: "ADD", id, ...NO_WAIT });
  if (done.code === 0) node.book.held(holder(id), addressOf(done));
};

export const add: Scenario = {
  prepare: nothing,
  act: addAct,
  async repeat(node, id) {
    await node.add(id);
  },
  clear: (node, id) => node.del(id),
};

/** The result is out, its confirmation may not have come through: a second ADD confirms. */
export const confirm: Scenario = {
  ...add,
  async repeat(node, id) {
    const ip = await node.add(id);
    await waitFor(
      async () =>
        (await leasesOf(node.broker)).find((lease) => lease.ip === ip)?.provisional === false,
      { what: `the confirmation of ${id}` },
    );
  },
};

export const release: Scenario = {
  async prepare(node, id) {
    await node.add(id);
  },
  act: (node, id) => node.del(id),
  repeat: (node, id) => node.del(id),
  clear: nothing,
};

/** A DEL without a broker, taken up from the spool by the next one at its start. */
export const spooledRelease: Scenario = {
  async prepare(node, id) {
    await node.add(id);
    await node.broker.stop();
    await node.del(id);
  },
  act: (node) => node.broker.start().catch(() => undefined),
  repeat: (node, id) => node.del(id),
  clear: nothing,
};

export const checking: Scenario = {
  prepare: release.prepare,
  async act(node, id) {
    await node.call({ verb: "CHECK", id, ...NO_WAIT });
  },
  repeat: async (node, id) => succeeded(await node.check(id)),
  clear: (node, id) => node.del(id),
};

const collect = (node: LeasingNode) =>
  node.call({
    verb: "GC",
    network: SWEPT_NETWORK,
    conf: { "cni.dev/valid-attachments": [] },
    ...NO_WAIT,
  });

export const collecting: Scenario = {
  async prepare(node, id) {
    await node.add(id, SWEPT_NETWORK);
  },
  async act(node, id) {
    node.book.leaving(holder(id, SWEPT_NETWORK));
    if ((await collect(node)).code === 0) node.book.gone(holder(id, SWEPT_NETWORK));
  },
  async repeat(node, id) {
    succeeded(await collect(node));
    node.book.gone(holder(id, SWEPT_NETWORK));
  },
  clear: nothing,
};

export const status: Scenario = {
  prepare: nothing,
  async act(node) {
    await node.call({ verb: "STATUS", ...NO_WAIT });
  },
  repeat: async (node) => succeeded(await node.call({ verb: "STATUS" })),
  clear: nothing,
};

/** By force: the container lives in the runtime's own namespace. */
const forget = (node: LeasingNode, ip: string) =>
  node.broker.ask("DELETE", `/v1/leases/${ip}?force=1`);

export const forgetting: Scenario = {
  prepare: release.prepare,
  async act(node, id) {
    const ip = node.book.ipOf(holder(id));
    node.book.leaving(holder(id));
    const answer = await forget(node, ip).catch(() => undefined);
    if (answer?.status === 200) node.book.gone(holder(id));
  },
  async repeat(node, id) {
    const lease = (await leasesOf(node.broker)).find((one) => one.owner === holder(id));
    if (lease?.state === "leased") {
      const { status: code } = await forget(node, lease.ip);
      if (code !== 200) throw new Error(`DELETE of ${lease.ip} was answered with ${code}`);
    }
    node.book.gone(holder(id));
  },
  clear: nothing,
};
