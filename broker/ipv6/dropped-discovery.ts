// Finds the host's rule that drops guests' neighbour discovery. Unlike ARP, these messages pass the firewall.

import { twinOf } from "#core/address/twin.ts";
import { type Report, joinRemedies } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";
import { type Drop, findDrop } from "#broker/firewall/find-drop.ts";
import type { Packet } from "#broker/firewall/packet.ts";
import { describeDrop } from "#broker/firewall/paths.ts";
import type { GapHost } from "./gaps.ts";
import type { Firewalls, GuestNetwork } from "./ipv4-only-rules.ts";

const [SOLICITATION, ADVERTISEMENT] = ["135", "136"];
const SIDES = {
  in: { hooks: ["prerouting", "input"], flag: "-i", match: "iifname" },
  out: { hooks: ["output", "postrouting"], flag: "-o", match: "oifname" },
} as const;

interface Blocked {
  readonly drop: Drop;
  readonly nic: string;
  readonly side: keyof typeof SIDES;
}

/** A firewall that drops these messages on the bridge often drops them on the uplink too. The remedy then covers both. */
export async function droppedDiscovery(
  network: GuestNetwork,
  { firewalls, worded }: GapHost,
): Promise<Report | undefined> {
  const { bridge, primaryNic } = network;
  const [first, ...more] = blockedOn(bridge, network, firewalls);
  if (first === undefined) return undefined;
  const uplink = primaryNic === "" ? [] : blockedOn(primaryNic, network, firewalls);
  const rule = describeDrop(await worded(first.drop)).replace(" of iptables", " of ip6tables");
  const others = [...more, ...uplink].map((one) => reportOf(one, { bridge, rule }));
  const report = reportOf(first, { bridge, rule });
  return { ...report, ...joinRemedies([report, ...others]) };
}

function blockedOn(
  nic: string,
  { prefix, gateway }: GuestNetwork,
  { ip6 }: Firewalls,
): readonly Blocked[] {
  const own = twinOf(prefix, gateway);
  return (["in", "out"] as const).flatMap((side) => {
    const packet = (destinationPort: string, destination: string, cast: string): Packet => ({
      in: side === "in" ? nic : "",
      out: side === "out" ? nic : "",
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
      packet(ADVERTISEMENT, own, side === "in" ? "local" : "unicast"),
    ].flatMap((one) => findDrop(ip6, { hooks: SIDES[side].hooks, packet: one }) ?? []);
    return drop === undefined ? [] : { drop, nic, side };
  });
}

function reportOf(
  { drop: { table, base }, nic, side }: Blocked,
  facts: { readonly bridge: string; readonly rule: string },
): Report {
  const { flag, match } = SIDES[side];
  if (table.program === "nft") {
    const insert = `insert rule ${table.name} ${base} ${match} "${nic}" icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept`;
    return problemOf("ipv6 discovery/nft", { ...facts, insert });
  }
  const program = table.program.replace("iptables", "ip6tables");
  const insert = [program, "-t", table.name, "-I", base, flag, nic, "-p", "ipv6-icmp"];
  return problemOf("ipv6 discovery/ip6tables", { ...facts, insert });
}
