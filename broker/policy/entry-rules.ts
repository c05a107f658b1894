// The rules for a policy's addresses, ranges and `dns`. Each returns for a packet whose connection it allows.

import { singlePrefix } from "#core/address/prefix.ts";
import { joined, spanOf } from "#core/address/span.ts";
import type { AddressRange, Entry, Service } from "#core/policy/entry.ts";
import { internetRanges } from "#core/policy/internet.ts";
import { FAMILIES, type PolicyRules, rangeSet, serviceMatch } from "./rule-parts.ts";

const DNS_PORTS = [53, 53] as const;

/** An entry matches the real destination, or the one that the VM named before NAT, such as a Service's address. */
export function outboundRules(rules: PolicyRules, entries: readonly Entry[]): readonly string[] {
  const listed = groupsOf(rules, entries);
  const internet = entries.some(({ target }) => target.kind === "internet") ? FAMILIES : [];
  return [
    // A packet for the node has no output interface.
    ...internet.map(
      ({ family, ip }) =>
        `ct reply ${ip} saddr ${rangeSet(internetRanges(family, rules.internal))} oif != 0 return`,
    ),
    ...listed.map(
      ({ ip, ranges, service }) =>
        `${serviceMatch(service, "reply proto-src")}ct reply ${ip} saddr ${ranges} return`,
    ),
    ...listed.map(
      ({ ip, ranges, service }) =>
        `ct status dnat ${serviceMatch(service, "original proto-dst")}ct original ${ip} daddr ${ranges} return`,
    ),
  ];
}

/** Behind a forwarded port, the VM's own port counts. */
export const inboundRules = (rules: PolicyRules, entries: readonly Entry[]): readonly string[] =>
  groupsOf(rules, entries).map(
    ({ ip, ranges, service }) =>
      `${serviceMatch(service, "reply proto-src")}ct original ${ip} saddr ${ranges} return`,
  );

interface RangeGroup {
  readonly ip: "ip" | "ip6";
  readonly service: Service | undefined;
  /** An anonymous set. */
  readonly ranges: string;
}

/** One rule for each protocol and port range: nft cannot load its own listing of a set of ports after `proto-src`. */
function groupsOf({ dnsServers }: PolicyRules, entries: readonly Entry[]): readonly RangeGroup[] {
  const pairs = entries.flatMap(
    ({ target, service }): { range: AddressRange; service: Service | undefined }[] => {
      if (target.kind === "addresses") return [{ range: target, service }];
      if (target.kind !== "dns") return [];
      return dnsServers.map(singlePrefix).flatMap((server) =>
        dnsServices(service).map((one) => ({
          range: { family: server.family, ...spanOf(server) },
          service: one,
        })),
      );
    },
  );
  const byService = Map.groupBy(pairs, ({ service }) => JSON.stringify(service));
  return [...byService.values()].flatMap((group) =>
    FAMILIES.flatMap(({ family, ip }) => {
      const spans = joined(group.map(({ range }) => range).filter((one) => one.family === family));
      const ranges = rangeSet(spans.map((span) => ({ ...span, family })));
      return spans.length === 0 ? [] : { ip, service: group[0]?.service, ranges };
    }),
  );
}

function dnsServices(service: Service | undefined): readonly Service[] {
  if (service?.protocol === "icmp") return [service];
  const protocols = service === undefined ? (["udp", "tcp"] as const) : [service.protocol];
  return protocols.map((protocol) => ({ protocol, ports: service?.ports ?? DNS_PORTS }));
}
