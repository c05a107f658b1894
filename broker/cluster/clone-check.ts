// Whether this machine is the one that its state folder was made on. Checked once, before the broker serves.

import { dirname } from "node:path";
import type { Ip } from "#core/address/address.ts";
import { isSingle } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { within } from "#io/wait.ts";
import { cloneProof, keepMachine, machineFileBeside, readMachine } from "#state/machine-file.ts";
import { oldSessionText, readMember } from "#state/member-file.ts";
import type { LinkChecks } from "./link-checks.ts";
import { singlesIn } from "#cluster/moves/singles.ts";
import { type Holdings, type OwnKeys, readOwnKeys } from "./own-keys.ts";
import type { SelfFence } from "./self-fence.ts";

/** How long a start waits for the store: after a restart of the broker, and after a boot, when the machine may be a clone. */
const [AFTER_RESTART, AFTER_BOOT] = [SECOND, 3 * SECOND];

export interface CloneCheckOptions extends Holdings {
  readonly bootId: string;
  readonly memberFile: string;
  readonly open: () => Promise<CentralStore>;
  readonly selfFence: Pick<SelfFence, "conflict" | "drain" | "restored" | "doubt">;
  readonly uuid: string;
  /** Whether the node serves the address. */
  readonly serves: (ip: Ip) => boolean;
  /** The instance ID in pool.json, and how to ask the cloud for this machine's; undefined outside a cloud. */
  readonly cloud:
    | { readonly instance: string; readonly ask: () => Promise<string | undefined> }
    | undefined;
  /** Undefined in a cloud. */
  readonly link?: LinkChecks | undefined;
}

/** `original`: the cloud confirms the machine, so a session of another boot is no reason to stop. */
export type MachineVerdict = "original" | "unknown" | { readonly clone: string };

/** Stops allocation at once where the machine may be a clone, or was drained while its broker was down. */
export async function checkMachine(options: CloneCheckOptions): Promise<MachineVerdict> {
  const { node, bootId, memberFile, selfFence, uuid, cloud, link } = options;
  const { instance = "" } = (await readMember(memberFile)) ?? {};
  const kept = await readMachine(memberFile, instance);
  const isNewBoot = kept?.bootId !== bootId;
  const [own, actual, original] = await Promise.all([
    glance(options, isNewBoot ? AFTER_BOOT : AFTER_RESTART),
    isNewBoot && cloud !== undefined ? askInstance(cloud) : undefined,
    link?.original(kept?.address, isNewBoot),
  ]);
  const isOriginal = actual !== undefined && actual === cloud?.instance;
  const proof =
    actual === undefined
      ? (cloneProof(kept, uuid) ?? original)
      : `its instance ID is ${actual}, not ${cloud?.instance}`;
  if (!isOriginal && proof !== undefined) {
    await keepCloneProof(options, proof);
    await selfFence.conflict({ code: "clone", why: cloneError(options, proof).message });
    return { clone: proof };
  }
  if (own?.record?.instance === instance) await selfFence.drain(own.isDrained);
  // A disk that was put back needs a boot.
  if (isNewBoot) await checkDisk(options, own);
  if (isOriginal) {
    // The cloud's word outranks the DMI UUID.
    if (kept !== undefined) await keepMachine(memberFile, { instance, uuid, bootId: kept.bootId });
    return "original";
  }
  if (own?.session?.instance === instance && own.session.bootId !== bootId)
    await selfFence.conflict({ code: "old-session", why: oldSessionText(node) });
  return "unknown";
}

/** Asks twice for an ID that differs: an answer that was cut short is a valid ID too. */
async function askInstance({
  instance,
  ask,
}: NonNullable<CloneCheckOptions["cloud"]>): Promise<string | undefined> {
  const first = await ask();
  return first === undefined || first === instance ? first : ((await ask()) ?? first);
}

/** Without the store's word, the other nodes on the link show which addresses have left. Hosted ones may have gone home unseen. */
async function checkDisk(options: CloneCheckOptions, own: Glance | undefined): Promise<void> {
  const { selfFence, further, link } = options;
  if (own?.hasCluster !== true) selfFence.doubt(further.filter(isSingle));
  const isOutdated = own?.isOutdated === true || (!own?.hasCluster && (await link?.endMoved()));
  if (isOutdated === true) await selfFence.restored(true);
}

/** Undefined where the store does not answer in time. The control loop reports that. */
async function glance(options: CloneCheckOptions, limit: Millis): Promise<Glance | undefined> {
  try {
    const central = await options.open();
    await using _store = central.store;
    return await within(limit, read(central, options), () => undefined);
  } catch {
    return undefined;
  }
}

interface Glance extends OwnKeys {
  /** The store records a single address of the node for another node. */
  readonly isOutdated: boolean;
}

async function read(central: CentralStore, options: CloneCheckOptions): Promise<Glance> {
  const { node, subnet, further, serves } = options;
  const whole = [subnet, ...further.filter((block) => !isSingle(block))];
  const [own, ...singles] = await Promise.all([
    readOwnKeys(central, options),
    ...whole.map((block) => singlesIn(central, block)),
  ]);
  const isOutdated =
    own.blocks.some(({ prefix, owner }) => isSingle(prefix) && owner?.node !== node) ||
    singles.flat().some(({ ip, holder }) => holder.node !== node && serves(ip));
  return { ...own, isOutdated };
}

type Named = Pick<CloneCheckOptions, "node" | "memberFile">;

/** The machine stays a clone when the original is switched off. */
export async function keepCloneProof({ memberFile }: Named, clone: string): Promise<void> {
  const { instance = "" } = (await readMember(memberFile)) ?? {};
  await keepMachine(memberFile, { instance, uuid: "", bootId: "", clone });
}

const joinAsNew = (memberFile: string): string =>
  `to join as a new node, stop the broker, empty ${dirname(memberFile)}, and run cocoon-net init or adopt with a new --node-name`;

export const cloneError = ({ node, memberFile }: Named, proof: string): BrokerError =>
  new BrokerError("not-confirmed", `this machine is a clone of node ${node}: ${proof}`, {
    hint: `${joinAsNew(memberFile)}. If the node itself moved to this hardware, delete ${machineFileBeside(memberFile)} and restart the broker`,
  });

export const twinError = ({ node, memberFile }: Named): BrokerError =>
  new BrokerError("not-confirmed", oldSessionText(node), {
    hint: `after a power loss, wait: that session ends within a minute. On a clone: ${joinAsNew(memberFile)}`,
  });
