// Finds the host's rule that drops guests' neighbour discovery. Unlike ARP, these messages pass the firewall.

import { twinOf } from "#core/address/twin.ts";
import type { Report } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";
import { findDrop } from "#broker/firewall/find-drop.ts";
import type { Packet } from "#broker/firewall/packet.ts";
import { describeDrop } from "#broker/firewall/paths.ts";
import type { GapHost } from "./gaps.ts";
import type { GuestNetwork } from "./ipv4-only-rules.ts";

const [SOLICITATION, ADVERTISEMENT] = ["135", "136"];

export async function droppedDiscovery(
  { bridge, prefix, gateway }: GuestNetwork,
  { firewalls, worded }: GapHost,
): Promise<Report | undefined> {
  const own = twinOf(prefix, gateway);
  const packet = (destinationPort: string, destination: string, cast: string): Packet => ({
    in: bridge,
    out: "",
    family: "ip6",
    protocol: "ipv6-icmp",
    source: own,
    destination,
    sourcePort: "",
    destinationPort,
    state: "untracked",
    status: "none",
    mark: "0",
    cast,
  });
  const [drop] = [
    packet(SOLICITATION, "ff02::1:ff00:1", "multicast"),
    packet(ADVERTISEMENT, own, "local"),
  ].flatMap(
    (one) => findDrop(firewalls.ip6, { hooks: ["prerouting", "input"], packet: one }) ?? [],
  );
  if (drop === undefined) return undefined;
  const { table, base } = drop;
  const rule = describeDrop(await worded(drop)).replace(" of iptables", " of ip6tables");
  if (table.program === "nft") {
    const insert = `insert rule ${table.name} ${base} iifname "${bridge}" icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept`;
    return problemOf("ipv6 discovery/nft", { bridge, rule, insert });
  }
  const program = table.program.replace("iptables", "ip6tables");
  const insert = [program, "-t", table.name, "-I", base, "-i", bridge, "-p", "ipv6-icmp"];
  return problemOf("ipv6 discovery/ip6tables", { bridge, rule, insert });
}
