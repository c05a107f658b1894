// What the kernel holds on a running guest's port, for `why`: its state, counters, filters, and the rules that name the guest.

import type { LeaseAnswer } from "#api/contract.ts";
import { savedRules } from "#broker/linux/firewall.ts";
import { linesFrom, readFilters, readQueues } from "#broker/linux/link-facts.ts";
import { firstFew } from "#core/first-few.ts";
import { type RunningGuest, findGuest } from "./running-guest.ts";

const MAX_RULES = 20;

export interface PortFacts {
  readonly name: string;
  readonly state: string;
  readonly counters: string;
  /** tc filters and queues. */
  readonly filters: readonly string[];
  /** Firewall and routing rules of other programs that name the address, the MAC or the port. */
  readonly rules: readonly string[];
}

/** Undefined if the holder has no port here. */
export async function portFacts(
  lease: LeaseAnswer,
  bridge: string,
): Promise<PortFacts | undefined> {
  const guest = await findGuest(lease, bridge);
  if (guest === undefined) return undefined;
  const { ifname: name, flags, master, linkinfo, mtu, stats64 } = guest.port;
  const [ingress, egress, queues, rules] = await Promise.all([
    readFilters(name, "ingress"),
    readFilters(name, "egress"),
    readQueues(name),
    rulesNaming(guest),
  ]);
  const link = flags.includes("UP") ? (flags.includes("LOWER_UP") ? "up" : "no carrier") : "down";
  const place =
    master === bridge ? `${linkinfo?.info_slave_data?.state} on ${bridge}` : `NOT on ${bridge}`;
  const count = (side: "rx" | "tx") =>
    `${stats64?.[side].packets} packets, ${stats64?.[side].dropped} dropped`;
  return {
    name,
    state: `${link}, ${place}, MTU ${mtu}`,
    counters: `from it ${count("rx")}; to it ${count("tx")}`,
    filters: [
      ...ingress.map((filter) => `ingress ${filter}`),
      ...egress.map((filter) => `egress ${filter}`),
      ...queues.map(({ text, dropped }) => `qdisc ${text}, ${dropped} dropped`),
    ],
    rules: firstFew(rules, MAX_RULES),
  };
}

async function rulesNaming({ ip, mac, port }: RunningGuest): Promise<readonly string[]> {
  const names = new Set([ip, `${ip}/32`, mac, port.ifname]);
  const isNamed = (line: string) => line.split(/[\s",]+/).some((word) => names.has(word));
  const found: string[] = [];
  let [table, place] = ["", ""];
  for (const line of await linesFrom("nft", "list", "ruleset")) {
    if (line.startsWith("table ")) table = line.replace(" {", "");
    else if (/^(chain|set|map) \S+ \{$/.test(line)) place = line.replace(" {", "");
    else if (!table.includes(" cocoon-") && isNamed(line))
      found.push(`${table}, ${place}: ${line}`);
  }
  const legacy = (await savedRules("legacy").catch(() => "")).split("\n");
  return [
    ...found,
    ...legacy.filter(isNamed).map((line) => `iptables-legacy ${line}`),
    ...(await linesFrom("ip", "rule")).filter(isNamed).map((line) => `routing rule ${line}`),
  ];
}
