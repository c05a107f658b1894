// What stands in the store of an address that is on its way to another node.

import * as z from "zod/mini";
import { type Ip, type Mac, parseIp, parseMac } from "#core/address/address.ts";
import { MOVE_STEPS } from "#core/cluster/move.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { carriedPolicySchema } from "#cluster/node-policies.ts";
import { type Read, attachedSchema, readAs } from "#cluster/records.ts";
import type { KeyChange } from "#cluster/store.ts";

const text = z._default(z.string(), "");
const ip = z.custom<Ip>((value) => typeof value === "string" && parseIp(value) !== undefined);
const mac = z.custom<Mac>((value) => typeof value === "string" && parseMac(value) !== undefined);
const member = z.object({ node: z.string(), epoch: z.number() });

/** Who has the address, and for how long: a guest by its MAC, or a pod or guest by the name under which it keeps it. */
const leaseSchema = z.object({
  mac: z.optional(mac),
  sticky: z.optional(z.string()),
  vmID: z.optional(z.string()),
  hasTwin: z.optional(z.boolean()),
  /** The VM's own. */
  policy: z.optional(z.string()),
  /** A Cocoon VM's interface. Its lease has no end; an earlier release keeps the address free for it until then. */
  attached: z.optional(attachedSchema),
  /** RFC 3339. */
  until: z.string(),
});
export type MovedLease = z.infer<typeof leaseSchema>;

const vmSchema = z.object({
  record: z.optional(
    z.object({
      name: z.string(),
      macs: z.readonly(z.array(mac)),
      sources: z.readonly(z.array(z.string())),
      policy: z.exactOptional(z.string()),
      transient: z.exactOptional(z.literal(true)),
    }),
  ),
  reservation: z.optional(
    z.union([
      z.object({ kind: z.literal("mac"), name: mac }),
      z.object({ kind: z.literal("vm"), name: z.string() }),
    ]),
  ),
  isStatic: z.optional(z.boolean()),
  /** The lease of a VM that wakes by name. It counts only if the new node records the same MAC for that name. */
  lastLease: z.optional(leaseSchema),
});

/** `moves/<ip>`. */
export const moveSchema = z.looseObject({
  step: z.enum(MOVE_STEPS),
  from: member,
  to: member,
  /** Every machine on which the cloud may have it, as the nodes described them. */
  places: z.array(
    z.object({ ...member.shape, machine: z._default(z.record(z.string(), z.string()), {}) }),
  ),
  /** What its guest knows as its subnet and its router. */
  home: z.object({ subnet: z.string(), gateway: ip }),
  lease: z.optional(leaseSchema),
  /** Whom it follows by itself: only once the guest has left the node that it was on. */
  follows: z.optional(mac),
  /** When that MAC appeared on the new node, in milliseconds since 1970. */
  seen: z.optional(z.number()),
  /** The VM name, or the ID of the Cocoon VM, for which a broker fetches it. */
  wakes: z.optional(z.string()),
  restarts: z.optional(z.string()),
  /** The MAC or Cocoon ID of the VM that wakes. It gets the lease. */
  wakesAs: z.optional(z.string()),
  /** Its node returns it to its block. */
  unused: z.optional(z.boolean()),
  /** The VM's node is dead. This names the VM as its lease or reservation does. */
  orphan: z.optional(z.string()),
  /** The store named `from`, and the pool of `to` had the address. core/moves/move.ts explains the stages. */
  repair: z.optional(z.enum(["asked", "taken", "conflict"])),
  /** The node that is asked has confirmed that its pool had the address. */
  held: z.optional(z.boolean()),
  /** The name of the cluster's reservation that goes with it. */
  reservedFor: z.optional(z.string()),
  /** What the old node has recorded of the VM. */
  vm: z.optional(vmSchema),
  /** Absent for a VM that is open by default. An earlier release that rewrites the move keeps this field, but not those inside others. */
  policy: z.optional(carriedPolicySchema),
  /** Why the node that has it keeps it. */
  refused: text,
  since: text,
});
export type Move = z.infer<typeof moveSchema>;
export const readMove = (value: string): Read<Move> => readAs(moveSchema, value);

/** The policy that the VM has of its own. */
export const ownPolicyIn = ({
  policy,
  vm,
  lease,
}: Pick<Move, "policy" | "vm" | "lease">): string | undefined =>
  policy?.isOwn === true
    ? policy.name
    : (vm?.record?.policy ?? (lease ?? vm?.lastLease)?.policy) || undefined;

/** In whose block the address stands. */
export const ownerOf = ({ step, from, to }: Move): Move["to"] => (step === "releasing" ? from : to);

/**
 * Records the address as a /32 block of the new node, so that a later owner of the enclosing block does not get it. The store's
 * copy of its lease is deleted, and a concurrent registration must retry. Without a cloud, the other nodes route by that block.
 */
export const leavingChanges = (
  { keys }: CentralStore,
  ip: Ip,
  move: Move,
): readonly KeyChange[] => [
  {
    key: keys.moves(ip),
    value: JSON.stringify({ ...move, step: move.places.length === 0 ? "accepting" : "moving" }),
  },
  { key: keys.single(ip), value: JSON.stringify(move.to) },
  { key: keys.pool(ip) },
  { key: keys.unusual, value: move.to.node },
  ...(move.orphan === undefined ? [] : [{ key: keys.orphans(ip) }]),
];

/** In the node's own block it needs no block of its own. */
export const arrivalChanges = (
  { keys }: CentralStore,
  ip: Ip,
  isAtHome: boolean,
): readonly KeyChange[] => [
  { key: keys.moves(ip) },
  ...(isAtHome ? [{ key: keys.single(ip) }] : []),
];
