// Records what the set-up is about to change, so that teardown can undo it.

import type { NodeMemory, NodePorts } from "./machine.ts";
import type { NodeStep } from "./step.ts";

/** What the node had before the steps, beside its sysctls. */
export type Before = Pick<NodeMemory, "takenOver" | "newTables" | "ipv6Tables">;

/** Switches of the bridge that only some settings turn on. A bridge that does not exist yet has them off. */
const OPTIONAL_SWITCH = /\/(disable_ipv6|proxy_arp)$/;

/** Written before the first change, so that a broker killed half-way leaves a node that can still be undone. */
export function remember(ports: NodePorts, due: readonly NodeStep[], before: Before): void {
  if (due.length === 0) return;
  const memory = ports.memory.load();
  const values: Record<string, string> = { ...memory.sysctls };
  for (const step of due) {
    if (step.step !== "set-sysctl") continue;
    const earlier = step.before ?? (OPTIONAL_SWITCH.test(step.key) ? "0" : undefined);
    if (earlier !== undefined) values[step.key] ??= earlier;
  }
  const { takenOver } = before;
  const newTables = [...new Set([...(memory.newTables ?? []), ...(before.newTables ?? [])])];
  const ipv6Tables = memory.ipv6Tables ?? before.ipv6Tables;
  const next: NodeMemory = {
    ...memory,
    sysctls: values,
    ...(takenOver === undefined ? {} : { takenOver }),
    ...(newTables.length === 0 ? {} : { newTables }),
    ...(ipv6Tables === undefined ? {} : { ipv6Tables }),
  };
  if (JSON.stringify(next) !== JSON.stringify(memory)) ports.memory.save(next);
}

/** A setting that has its earlier value again is the operator's. */
export function forget(ports: NodePorts, released: Readonly<Record<string, string>>): void {
  const memory = ports.memory.load();
  const entries = Object.entries(memory.sysctls);
  const kept = entries.filter(
    ([key, value]) => !(key in released) || (ports.sysctls.read(key) ?? value) !== value,
  );
  if (kept.length < entries.length)
    ports.memory.save({ ...memory, sysctls: Object.fromEntries(kept) });
}
