// One thing to do to the node, as data and in words.

import type { Family, Ip, Mac } from "#core/address/address.ts";
import { type NodePorts, type NodeTable, iptablesOf, portsOf } from "./machine.ts";
import { type PolicyRule, describeRule } from "./policy-rules.ts";

export type NodeStep =
  | {
      readonly step: "create-bridge";
      readonly name: string;
      readonly mac: Mac;
      readonly mtu: number;
      readonly alias: string;
    }
  | {
      readonly step: "set-link";
      readonly name: string;
      readonly up?: boolean;
      readonly mtu?: number;
      readonly mac?: Mac;
    }
  | {
      readonly step: "add-address" | "delete-address";
      readonly name: string;
      readonly ip: Ip;
      readonly length: number;
    }
  | {
      readonly step: "set-sysctl";
      readonly key: string;
      readonly value: string;
      readonly before?: string;
    }
  | { readonly step: "add-rule" | "delete-rule"; readonly rule: PolicyRule }
  | {
      readonly step: "write-rules";
      /** `update`: the chain is in use, and its rules or its jump's position follow a change of the host. */
      readonly change: "write" | "update" | "remove";
      readonly family: Family;
      readonly table: NodeTable;
      readonly chain: string;
      readonly text: string;
      readonly backend: string;
      /** Rules of the Go version that go when the chain stands. */
      readonly replaced: readonly string[];
      /** Whether the chain is to drop ranges, and whether an earlier state of it does so until it is written. */
      readonly drops: "none" | "standing" | "missing";
    };

/** What kind of thing a step changes, as the metric of repairs names it. */
export const kindOf = (step: NodeStep): string => kinds[step.step];

const kinds = {
  "create-bridge": "link",
  "set-link": "link",
  "add-address": "address",
  "delete-address": "address",
  "set-sysctl": "sysctl",
  "add-rule": "rule",
  "delete-rule": "rule",
  "write-rules": "iptables",
} as const satisfies Record<NodeStep["step"], string>;

/** Following another program's rule or route is no repair. */
export const isRepair = (step: NodeStep): boolean =>
  step.step !== "write-rules" || step.change !== "update";

/** What a step is about: the same item repaired again and again means that someone else changes it. */
export function itemOf(step: NodeStep): string {
  switch (step.step) {
    case "create-bridge":
    case "set-link":
      return `link ${step.name}`;
    case "add-address":
    case "delete-address":
      return `address ${step.ip}/${step.length} on ${step.name}`;
    case "set-sysctl":
      return `sysctl ${step.key.replaceAll("/", ".")}`;
    case "add-rule":
    case "delete-rule":
      return `routing rule ${describeRule(step.rule)}`;
    case "write-rules":
      return `${iptablesOf(step.family)} ${step.table} ${step.chain}`;
    default:
      return step satisfies never;
  }
}

/** One line for people, for example `set net.ipv4.ip_forward to 1 (was 0)`. */
export function describeStep(step: NodeStep): string {
  switch (step.step) {
    case "create-bridge":
      return `make the bridge ${step.name} (mtu ${step.mtu}, mac ${step.mac})`;
    case "set-link": {
      const { up, mtu, mac } = step;
      const parts = [
        ...(up === undefined ? [] : [up ? "up" : "down"]),
        ...(mtu === undefined ? [] : [`mtu ${mtu}`]),
        ...(mac === undefined ? [] : [`mac ${mac}`]),
      ];
      return `set ${step.name} ${parts.join(", ")}`;
    }
    case "add-address":
      return `add ${step.ip}/${step.length} to ${step.name}`;
    case "delete-address":
      return `remove ${step.ip}/${step.length} from ${step.name}`;
    case "set-sysctl":
      return `set ${step.key.replaceAll("/", ".")} to ${step.value} (was ${step.before ?? "absent"})`;
    case "add-rule":
      return `add the routing rule ${describeRule(step.rule)}`;
    case "delete-rule":
      return `remove the routing rule ${describeRule(step.rule)}`;
    case "write-rules": {
      const { change, chain, table, backend, replaced } = step;
      const before = replaced.length === 0 ? "" : ` in the place of ${replaced.join(", ")}`;
      return `${change} the chain ${chain} of ${iptablesOf(step.family)}' ${table} table (${backend})${before}`;
    }
    default:
      return step satisfies never;
  }
}

export async function makeStep(
  step: NodeStep,
  ports: Omit<NodePorts, "memory" | "tables">,
): Promise<void> {
  switch (step.step) {
    case "create-bridge":
      return ports.links.createBridge(step.name, step);
    case "set-link": {
      const { step: _, name, ...setting } = step;
      return ports.links.setLink(name, setting);
    }
    case "add-address":
      return ports.links.changeAddress("add", step.name, step.ip, step.length);
    case "delete-address":
      return ports.links.changeAddress("delete", step.name, step.ip, step.length);
    case "set-sysctl":
      return ports.sysctls.write(step.key, step.value);
    case "add-rule":
      return portsOf(ports, step.rule.family).routing.changeRule("add", step.rule);
    case "delete-rule":
      return portsOf(ports, step.rule.family).routing.changeRule("delete", step.rule);
    case "write-rules":
      return portsOf(ports, step.family).firewall.restore(step.text);
    default:
      return step satisfies never;
  }
}
