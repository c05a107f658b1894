// A cluster on a real store, with nodes that run the broker's clone check, control loop and self-fence.

import { cp, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { inWords } from "#core/errors.ts";
import { verdictOn } from "#core/holdings/verdict.ts";
import { type CloneCheckOptions, checkMachine } from "#broker/cluster/clone-check.ts";
import { openSelfFence } from "#broker/cluster/self-fence.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import { readAll } from "#cluster/read-all.ts";
import { settle } from "#cluster/settle.ts";
import { systemClock } from "#service/system-clock.ts";
import { runHere } from "#test/cli/run-here.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { type MemberOptions, startMember } from "#test/kit/cluster-member.ts";
import { smallCluster } from "#test/kit/small-cluster.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

export const prefix = (text: string) => parsePrefix(text)!;

interface NodeOptions extends Partial<Pick<CloneCheckOptions, "bootId" | "uuid" | "cloud">> {
  readonly nic?: string;
  /** Its state folder; the node's name when absent. */
  readonly disk?: string;
  readonly further?: readonly string[];
  readonly member?: Partial<MemberOptions>;
}

export async function memberSite(address: string, config: object = CONFIG) {
  const undo = new AsyncDisposableStack();
  const { path } = undo.use(await temporaryFolder());
  const cluster = undo.use(await smallCluster(address));
  const { store, keys } = cluster.central;
  await cluster.put(keys.config, config);
  const open = () => openCentralStore(address, { clock: systemClock, trouble: () => undefined });
  const fileOf = (disk: string) => join(path, disk, "member.json");
  const entries = async (under = "") =>
    (await readAll(store, `${keys.root}/${under}`, 1_000)).entries;
  return {
    ...cluster,
    keys,
    open,
    fileOf,
    run: (line: string) => runHere([...line.split(" "), "--store", address]),
    copyDisk: (from: string, to: string) =>
      cp(join(path, from), join(path, to), { recursive: true }),
    names: async (under = "") =>
      (await entries(under)).map(({ key }) => key.slice(keys.root.length + 1)),
    /** Deletes the keys that begin so, in one transaction. */
    async remove(...starts: readonly string[]) {
      const found = (await Promise.all(starts.map(entries))).flat();
      await settle(
        store,
        [],
        found.map(({ key }) => ({ key })),
      );
    },
    async start(node: string, block: string, options: NodeOptions = {}) {
      const { disk = node, bootId = "boot", uuid = "", cloud } = options;
      await mkdir(join(path, disk), { recursive: true });
      const memberFile = fileOf(disk);
      const further = (options.further ?? []).map(prefix);
      const selfFence = await openSelfFence({
        clock: systemClock,
        bootId,
        memberFile,
      });
      const machine = await checkMachine({
        node,
        subnet: prefix(block),
        further,
        bootId,
        memberFile,
        open,
        selfFence,
        uuid,
        cloud,
        serves: () => true,
      });
      const alerts: (string | undefined)[] = [];
      const conflict = (error: unknown) =>
        void alerts.push(error === undefined ? undefined : inWords(error));
      const more = { bootId, nic: options.nic, machine, conflict, further: () => further };
      const member = undo.use(
        startMember(memberFile, open, { node, block, selfFence, more, ...options.member }),
      );
      return {
        ...member,
        closed: () => verdictOn(selfFence.facts()).why,
        withheld: () => selfFence.facts().withheld?.map(formatPrefix),
        alerts,
        alert: () => alerts.at(-1),
        stop: () => member[Symbol.asyncDispose](),
      };
    },
    [Symbol.asyncDispose]: () => undo.disposeAsync(),
  };
}
