// doctor --cluster on a node that still runs a VXLAN overlay, such as flannel's: would the link carry pod addresses without it?

import { sendEchoes } from "#broker/linux/icmp-echo.ts";
import { linesFrom, readLinks } from "#broker/linux/link-facts.ts";
import { type Ip, parseIp } from "#core/address/address.ts";
import { problemOf } from "#core/problems/table.ts";
import { openCapture } from "./capture.ts";
import { addressMarks } from "./journey.ts";
import { someNodes } from "./other-nodes.ts";
import { type PathFinding, faultFinding, pathFinding } from "./path-finding.ts";
import type { PeerGateway } from "./paths.ts";

const TTL = 64;
/** One request may be lost. */
const REQUESTS = 3;

/** An overlay routes each node's block to a pod address of that node. A neighbour entry and a forwarding entry lead from there to the node. */
export async function overlayPeers(): Promise<readonly PeerGateway[]> {
  const tunnels = (await readLinks()).filter(({ linkinfo }) => linkinfo?.info_kind === "vxlan");
  const found = await Promise.all(
    tunnels.map(async ({ ifname }) => {
      const pairs = async (key: string, program: string, ...words: string[]) =>
        (await linesFrom(program, ...words, "dev", ifname)).flatMap((line) => {
          const [, first, value] = new RegExp(`^(\\S+).* ${key} (\\S+)`).exec(line) ?? [];
          return first === undefined || value === undefined ? [] : [[first, value] as const];
        });
      const macs = new Map(await pairs("lladdr", "ip", "-4", "neighbour", "show"));
      const nodes = new Map(await pairs("dst", "bridge", "fdb", "show"));
      return (await pairs("via", "ip", "-4", "route", "show")).flatMap(([block, via]) => {
        const [ip, address] = [parseIp(via), parseIp(nodes.get(macs.get(via) ?? "") ?? "")];
        return ip && address ? { node: address, ip, address, block } : [];
      });
    }),
  );
  return [...new Map(found.flat().map((peer) => [peer.address, peer])).values()];
}

/** Pings each node's pod address past the overlay. The request has a pod address as its destination, and the reply as its source. */
export async function checkOverlayLink(
  all: readonly PeerGateway[],
): Promise<readonly PathFinding[]> {
  const { gateways, skipped } = someNodes(all, all.length);
  // With strict rp_filter, the kernel drops the reply before a socket gets it.
  using capture = openCapture(gateways.flatMap(({ ip }) => addressMarks("ip", ip)));
  const tests = await Promise.all(gateways.map(async (peer) => ({ peer, isUp: await ping(peer) })));
  const direct = new Set(
    (await readLinks())
      .filter(({ linkinfo }) => linkinfo?.info_kind !== "vxlan")
      .map(({ ifindex }) => ifindex),
  );
  const answered = new Set(
    capture
      .read()
      .filter(
        ({ link, isLeaving, headers }) =>
          !isLeaving && direct.has(link) && headers.protocol === "icmp",
      )
      .map(({ headers }) => headers.source),
  );
  const rows = tests.map(({ peer, isUp }) => {
    const names = { from: "node", to: "gateway", peer };
    const what = `ping to ${peer.ip} without the overlay`;
    if (answered.has(peer.ip)) return pathFinding(names, "passes", what);
    return isUp
      ? faultFinding(names, what, problemOf("path/needs-overlay", peer))
      : faultFinding(names, what, problemOf("path/node-silent", peer), "skipped");
  });
  return [...rows, ...skipped];
}

/** Returns whether the node's own address answers. */
async function ping({ ip, address }: PeerGateway): Promise<boolean> {
  const via: Ip | undefined = parseIp(address);
  if (via === undefined) return false;
  const echoes = [{ to: via }, { to: ip, via }].flatMap((echo) =>
    Array.from({ length: REQUESTS }, () => ({ ...echo, ttl: TTL })),
  );
  return (await sendEchoes(echoes)).slice(0, REQUESTS).some((answer) => answer?.isReply === true);
}
