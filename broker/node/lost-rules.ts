// Which other programs lost their iptables rules in a flush that also removed ours.

import { NODE_TABLES, type NodeRules } from "./machine.ts";

/** A program by its name, or a container for which a CNI plugin wrote rules. */
export type RuleOwner =
  | { readonly program: string }
  /** `unseen`: it started too shortly before the flush, so whether it had rules is unknown. */
  | { readonly containerId: string; readonly unseen?: true };

const PROGRAMS = [
  { jump: /-j DOCKER/, program: "Docker" },
  { jump: /-j ufw-/, program: "ufw" },
  { jump: /-j LIBVIRT_/, program: "libvirt" },
  { jump: /-j KUBE-(SERVICES|FORWARD)/, program: "kube-proxy" },
  { jump: /-j CNI-FORWARD/, program: "the CNI plugin firewall" },
] as const;
/** Programs are recognised by their jumps in these chains. */
const BUILT_IN = /^-A (PREROUTING|INPUT|FORWARD|OUTPUT|POSTROUTING) /;
/** The comment that portmap and the bridge plugin's ipMasq put on a container's rules. */
const CONTAINER = /name: \\"[^"]*\\" id: \\"([^"\\]+)\\"/;

interface TableOwners {
  readonly hasOurs: boolean;
  readonly owners: ReadonlyMap<string, RuleOwner>;
}

function ownersIn(lines: readonly string[]): TableOwners {
  const owners = new Map<string, RuleOwner>();
  let hasOurs = false;
  for (const line of lines) {
    const containerId = line.includes("CNI-") ? CONTAINER.exec(line)?.[1] : undefined;
    if (containerId !== undefined) owners.set(`container ${containerId}`, { containerId });
    if (!BUILT_IN.test(line)) continue;
    hasOurs ||= line.includes("-j COCOON-NET-");
    for (const { jump, ...owner } of PROGRAMS)
      if (jump.test(line)) owners.set(owner.program, owner);
  }
  return { hasOurs, owners };
}

/** `newContainers` are the IDs of those whose rules the previous state may not show yet. */
type LostRules = (
  rules: NodeRules,
  newContainers?: () => readonly string[],
) => readonly RuleOwner[];

/** Call the result with each state of the rules. It returns the owners whose rules are still missing. */
export function trackLostRules(): LostRules {
  const tables = NODE_TABLES.map((table) => ({
    table,
    last: ownersIn([]),
    lost: new Map<string, RuleOwner>(),
  }));
  return (rules, newContainers = () => []) => {
    for (const entry of tables) {
      const now = ownersIn(rules.tables[entry.table]);
      if (entry.last.hasOurs && !now.hasOurs) {
        // Legacy iptables reports no changes, so portmap's rules can come and go between two checks.
        if (rules.backend === "legacy" && entry.table === "nat")
          for (const containerId of newContainers())
            entry.lost.set(`container ${containerId}`, { containerId, unseen: true });
        for (const [key, owner] of entry.last.owners) entry.lost.set(key, owner);
      }
      for (const key of now.owners.keys()) entry.lost.delete(key);
      entry.last = now;
    }
    return [...new Map(tables.flatMap(({ lost }) => [...lost])).values()];
  };
}
