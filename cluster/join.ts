// A machine joins its cluster under the identity that it keeps: by this the daemon and the commands are one member.

import { randomUUID } from "node:crypto";
import { rm } from "node:fs/promises";
import type { Identity } from "#core/cluster/membership.ts";
import type { Prefix } from "#core/address/prefix.ts";
import { toBrokerError } from "#core/errors.ts";
import { keepMachine, readMachineUuid } from "#state/machine-file.ts";
import { keepIdentity, readEpoch, readIdentity } from "#state/member-file.ts";
import type { CentralStore } from "./central-store.ts";
import { forgetNode, planForgetting } from "./forget-node.ts";
import { type NodeRecord, readBlock, readClusterConfig, valueIn } from "./records.ts";
import {
  type Inheritance,
  type Member,
  type Registration,
  foresee,
  register,
} from "./registration.ts";
import type { Session } from "./store.ts";

/** Of a session that takes a subnet and ends; long enough for a store that is slow. */
const SESSION_SECONDS = 30;

export interface Newcomer {
  readonly node: string;
  readonly bootId: string;
  /** Where the machine keeps its identity. */
  readonly memberFile: string;
  /** The subnet that it serves or is told to serve; without one the cluster chooses. */
  readonly subnet: Prefix | undefined;
  readonly serves?: boolean;
  readonly sharesSubnet?: Registration["sharesSubnet"];
  readonly supersedes?: Registration["supersedes"];
  readonly networks?: Registration["networks"];
  readonly isServed?: Registration["isServed"];
  readonly about: Partial<NodeRecord>;
  readonly inherits?: Inheritance;
  readonly broker?: Registration["broker"];
  readonly nic?: Registration["nic"];
  /** The machine's own address, which a clone asks for on the link. */
  readonly address?: () => string | undefined;
  readonly features?: Registration["features"];
  readonly restores?: Registration["restores"];
}

/** A member for as long as the session lives. Throws what {@link register} throws. */
export async function join(
  central: CentralStore,
  session: Session,
  { memberFile, address, ...newcomer }: Newcomer,
): Promise<Member> {
  const { node } = newcomer;
  const { cluster, identity } = await settleIdentity(central, { node, memberFile });
  const registration = { ...newcomer, identity, session };
  const member = await register(central.store, central.keys, registration);
  const { instance } = identity;
  await keepIdentity(memberFile, { cluster, node, instance, epoch: member.epoch });
  const own = address?.();
  await keepMachine(memberFile, {
    instance,
    uuid: await readMachineUuid(),
    bootId: newcomer.bootId,
    ...(own !== undefined && { address: own }),
  });
  return member;
}

/** Who this machine is, and stays: a start that is cut off must find itself in the store again. */
export async function settleIdentity(
  central: CentralStore,
  { node, memberFile }: Pick<Newcomer, "node" | "memberFile">,
): Promise<{ readonly cluster: string; readonly identity: Identity }> {
  const known = await identify(central, { node, memberFile });
  const { cluster, identity } = known;
  if (identity.epoch === 0 && identity.formerEpoch === undefined)
    await keepIdentity(memberFile, { cluster, node, ...identity });
  return known;
}

/**
 * Who a machine without a pool will be as a member: one whose time was over is another from now on. Throws what joining would throw
 * now, so that nothing is begun for a machine that cannot be one.
 */
export async function settleNewcomer(central: CentralStore, newcomer: Newcomer): Promise<Identity> {
  const { store, keys } = central;
  const { identity } = await identify(central, newcomer);
  try {
    await foresee(store, keys, { ...newcomer, identity });
  } catch (thrown) {
    if (toBrokerError(thrown).code !== "node-replaced") throw thrown;
    await rm(newcomer.memberFile, { force: true });
    return settleNewcomer(central, newcomer);
  }
  return (await settleIdentity(central, newcomer)).identity;
}

/** Takes the node's subnet, which stays its own when nobody serves it yet. A machine whose time was over begins anew: it has no pool. */
export async function takeSubnet(central: CentralStore, newcomer: Newcomer): Promise<Prefix> {
  const session = await central.store.session(SESSION_SECONDS);
  try {
    return (await join(central, session, newcomer)).subnet;
  } catch (thrown) {
    if (toBrokerError(thrown).code !== "node-replaced") throw thrown;
    await rm(newcomer.memberFile, { force: true });
    return (await join(central, session, newcomer)).subnet;
  } finally {
    await session.close();
  }
}

/**
 * Gives back what {@link takeSubnet} took, and the name with it: nobody has served it. The machine's identity goes first, since with
 * it the machine would count as one that was replaced.
 */
export async function returnSubnet(
  central: CentralStore,
  { node, memberFile }: Pick<Newcomer, "node" | "memberFile">,
): Promise<void> {
  const { identity } = await identify(central, { node, memberFile });
  if (identity.epoch === 0) return;
  const leaving = await planForgetting(central, node, identity.epoch);
  await rm(memberFile, { force: true });
  // The identity is gone, so it needs no tombstone, which the role of a node could not write.
  await forgetNode(central, { ...leaving, tombstone: undefined });
}

/** The subnet that {@link takeSubnet} would take now; nothing is changed, here or there. */
export async function foreseeSubnet(central: CentralStore, newcomer: Newcomer): Promise<Prefix> {
  const { store, keys } = central;
  const { identity } = await identify(central, newcomer);
  try {
    return await foresee(store, keys, { ...newcomer, identity });
  } catch (thrown) {
    if (toBrokerError(thrown).code !== "node-replaced") throw thrown;
    const anew = { instance: randomUUID(), epoch: 0 };
    return foresee(store, keys, { ...newcomer, identity: anew });
  }
}

/** Whether a subnet is kept for this machine although it is no member any more: nobody knows yet that it does not serve there. */
export async function isSetAside(
  central: CentralStore,
  { node, memberFile, subnet }: Pick<Newcomer, "node" | "memberFile"> & { readonly subnet: Prefix },
): Promise<boolean> {
  const epoch = await readEpoch(memberFile);
  const [entry] = await central.store.get([central.keys.block(subnet)]);
  const read = readBlock(entry?.value ?? "");
  return "value" in read && read.value.node === node && read.value.epoch === epoch;
}

/** Who this machine is; one that was nobody yet is somebody else each time. */
export async function identify(
  { store, keys }: CentralStore,
  { node, memberFile }: Pick<Newcomer, "node" | "memberFile">,
): Promise<{ readonly cluster: string; readonly identity: Identity }> {
  const [entry] = await store.get([keys.config]);
  const cluster = valueIn(entry, readClusterConfig)?.id ?? "";
  return { cluster, identity: await readIdentity(memberFile, cluster, node) };
}
