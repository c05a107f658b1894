// The IPv6 form of a path of doctor --traffic: the same ends, by their twins.

import { type Ip, ipFamily } from "#core/address/address.ts";
import type { Endpoint, Remote } from "./exchange.ts";
import { type PathFinding, pathFinding } from "./path-finding.ts";
import type { Path } from "./paths.ts";

const NO_ADDRESS = new Error("the plugins returned none");

/** `twinOf` gives the twin of a gateway. A target keeps its address. */
export function overIpv6(path: Path, twinOf: (gateway: Ip) => Ip): Path | PathFinding {
  const names = { from: path.from, to: path.to, family: 6 } as const;
  const addressOf = (end: Endpoint | Remote): Ip | Error => {
    if (ipFamily(end.ip) === 6) return end.ip;
    return "link" in end ? (end.ipv6 ?? NO_ADDRESS) : twinOf(end.ip);
  };
  const absent = (probe: string, { message }: Error): PathFinding => ({
    ...pathFinding(names, "fails", `${probe} got no address: ${message}`),
    remedy: "run cocoon-net status and cocoon-net doctor",
  });
  const [from, to] = [addressOf(path.source), addressOf(path.destination)];
  if (from instanceof Error) return absent(path.from, from);
  if (to instanceof Error) return absent(path.to, to);
  return {
    ...path,
    ...names,
    source: { ...path.source, ip: from },
    destination: { ...path.destination, ip: to },
    ...(path.to !== "target" && { ipv4: path }),
  };
}
