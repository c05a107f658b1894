// What the node keeps of its membership in the state folder: by it the cluster tells this machine from another of its name.

import { randomUUID } from "node:crypto";
import * as z from "zod/mini";
import type { Identity } from "#core/cluster/membership.ts";
import type { Facts } from "#core/holdings/verdict.ts";
import { oneAtATime } from "#core/one-at-a-time.ts";
import { readJsonFile, writeJsonFile } from "./json-file.ts";
import { cloneProof, readMachine, readMachineUuid } from "./machine-file.ts";

/** Its name in the state folder. */
export const MEMBER_FILE = "member.json";
/** The other nodes and their blocks, for the routes to them. */
export const PEERS_FILE = "peers.json";
/** The VMs that run or have just left. */
export const RECENT_VMS_FILE = "recent-vms.json";
/** The last move that the node has seen in the store. */
export const SEEN_MOVES_FILE = "seen-moves.json";

const MAX_BYTES = 4_096;
/** Several tasks change the file, and each reads it first. */
const inTurn = oneAtATime();

/** That the node gives nothing new away once it was cut off for so long: somebody may count on it. */
const fence = z.object({
  seconds: z.number().check(z.gt(0)),
  bootId: z.string(),
  /** Until then, on that boot's clock, the store had the node's session for certain. */
  certain: z.number(),
});
export type KeptFence = z.infer<typeof fence>;

const schema = z.object({
  cluster: z.string(),
  node: z.string(),
  instance: z.string(),
  /** 0 until the node was registered. */
  epoch: z.number().check(z.int(), z.minimum(0)),
  fence: z.optional(fence),
  /** Why its epoch is over, as the cluster said: nobody registers under it any more. */
  ended: z.optional(z.string()),
  /** The node was told to give nothing new away. */
  drained: z.optional(z.boolean()),
  /** Why nothing of its subnet is its own any more. */
  over: z.optional(z.string()),
  /** Why the node stopped allocating: another living machine holds some of its addresses. */
  conflict: z.optional(z.string()),
  /** The blocks to which the conflict is limited. Without any, the whole node stops. */
  disputed: z.optional(z.array(z.string())),
  /** These blocks hold addresses that another node has too. */
  contested: z.optional(z.array(z.string())),
  /** The state folder may be an old copy, and has not been compared with the store since. */
  restored: z.optional(z.boolean()),
});
export type MemberFile = z.infer<typeof schema>;

/** Every release stores the conflict with an old session as this text and nothing else, so it is part of the format. */
export const oldSessionText = (node: string): string =>
  `node ${node} has a live session from another machine or an earlier boot`;

/** The stored conflict with its reason code. A clone's proof has a file of its own. */
export function conflictOf({ node = "", conflict: why }: Partial<MemberFile>): Facts["conflict"] {
  if (why === undefined) return undefined;
  return { code: why === oldSessionText(node) ? "old-session" : "conflict", why };
}

/**
 * The identity under this name; a new one where the file cannot be read, is a clone's, or its epoch is over. In another cluster the machine has no
 * epoch yet, but is called as before: the one that it was in may come back, as a copy of a store that was thought lost.
 */
export async function readIdentity(path: string, cluster: string, node: string): Promise<Identity> {
  const kept = await readMember(path);
  const fresh = { instance: randomUUID(), epoch: 0 };
  if (kept?.node !== node || kept.ended !== undefined) return fresh;
  const { instance, epoch } = kept;
  if (cloneProof(await readMachine(path, instance), await readMachineUuid()) !== undefined)
    return fresh;
  return kept.cluster === cluster
    ? { instance, epoch }
    : { instance, epoch: 0, formerEpoch: epoch };
}

/**
 * Keeps why this machine's epoch is over, if the cluster ever said so. A store that was put back to an earlier time does not know it any
 * more, and would take the machine in the place of the one that lives.
 */
export const keepEnd = (path: string, ended: string): Promise<void> =>
  inTurn(async () => {
    const before = await readMember(path);
    if (before !== undefined && before.ended === undefined) await write(path, { ...before, ended });
  });

/** The epoch that it was in, also when that is over. */
export const readEpoch = async (path: string): Promise<number> =>
  (await readMember(path))?.epoch ?? 0;

/**
 * What the machine has promised as this member stays; that its time was over does not. Its fence stays in another cluster too, until that
 * one says otherwise: a broker writes the same promise there, and does not write it to the disk again.
 */
export const keepIdentity = (
  path: string,
  file: Pick<MemberFile, "cluster" | "node" | "instance" | "epoch">,
): Promise<void> =>
  inTurn(async () => {
    const before = await readMember(path);
    const own = before?.instance === file.instance ? before : undefined;
    await write(path, {
      ...file,
      fence: own?.fence,
      drained: own?.drained,
      conflict: own?.conflict,
      disputed: own?.disputed,
      contested: own?.contested,
      restored: own?.restored,
    });
  });

/** What keeps the node from giving anything away, whatever it hears. */
export type Promises = Pick<
  MemberFile,
  "fence" | "drained" | "over" | "conflict" | "disputed" | "contested" | "restored"
>;

export const readPromises = async (path: string): Promise<Promises> =>
  (await readMember(path)) ?? {};

/** What is undefined is promised no more. Does nothing where no member is known. */
export const keepPromises = (path: string, kept: Promises): Promise<void> =>
  inTurn(async () => {
    const before = await readMember(path);
    if (before !== undefined) await write(path, { ...before, ...kept });
  });

const write: (path: string, file: MemberFile) => Promise<void> = writeJsonFile;

/** With a damaged file the node counts as a new machine, and what it had stays until it is forgotten. */
export const readMember = (path: string): Promise<MemberFile | undefined> =>
  readJsonFile(path, schema, MAX_BYTES);
