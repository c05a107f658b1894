// Commands that are easily taken for another one, and the pointer that their help and their errors add.

import { parseIp } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";

const NODE_LEASES = "for this node's addresses, use cocoon-net leases";

const TWINS: Readonly<Record<string, string>> = {
  pools: "for this node's pool, use cocoon-net status or cocoon-net pool",
  pool: "cocoon-net status shows this node's pool; cocoon-net pools lists the pools server's",
  release: "to release a lease of this node, use cocoon-net leases --forget ADDRESS",
  claim: "to keep an address of this node for a VM, use cocoon-net reserve",
  claims: NODE_LEASES,
  allocations: NODE_LEASES,
  get: NODE_LEASES,
  describe: "to explain an address of this node, use cocoon-net why",
  delete: "on a node, use cocoon-net leases --forget ADDRESS or cocoon-net reserve --remove",
  nodes: "for this node alone, use cocoon-net status",
  node: "for this node alone, use cocoon-net status; cocoon-net nodes lists a cluster's",
  store: "for this node's ledger, use cocoon-net fsck, cocoon-net backup or cocoon-net restore",
};

/** What people name after `get`, `describe` or `delete`, although the pools server has no such kind. */
const OTHER_KINDS: ReadonlyMap<string, string> = new Map([
  ["vm", "for this node's VMs, use cocoon-net vm list or cocoon-net vm remove"],
  ["reservation", "for this node's reservations, use cocoon-net reserve --list or --remove"],
]);

/** The kind may be a plural, or come as `vm/web`. */
const otherKindOf = ([name = "", kind = ""]: readonly string[]): string | undefined =>
  ["get", "describe", "delete"].includes(name)
    ? OTHER_KINDS.get(kind.toLowerCase().replace(/s?(\/.*)?$/, ""))
    : undefined;

/** `words`: the command line after the program's name. */
export function twinOf([name = "", ...rest]: readonly string[]): string | undefined {
  const address = rest.find((word) => parseIp(word) !== undefined) ?? "ADDRESS";
  return Object.hasOwn(TWINS, name) ? TWINS[name]?.replace("ADDRESS", address) : undefined;
}

/** Adds the pointer to errors that show the user may be in the wrong place: no server, no store, or no such kind or object. */
export function withTwin(error: BrokerError, words: readonly string[]): BrokerError {
  const { code, message, details, hint } = error;
  const isAstray =
    /^no (server of pools|central store is named)/.test(message) ||
    (code === "unknown-object" && words.some((word) => parseIp(word) !== undefined));
  const twin = otherKindOf(words) ?? (isAstray ? twinOf(words) : undefined);
  if (twin === undefined) return error;
  return new BrokerError(code, message, { details, hint: `${twin}; otherwise ${hint}` });
}
