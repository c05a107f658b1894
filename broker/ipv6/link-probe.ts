// Asks the uplink's network by neighbour solicitation whether other hosts have addresses of the node's prefix.

import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { type Ip, type Mac, ipFromNumber } from "#core/address/address.ts";
import { type Prefix, prefixLast, prefixOf } from "#core/address/prefix.ts";
import { twinOf } from "#core/address/twin.ts";
import { isOnLink } from "#core/address/uplink-prefix.ts";
import type { Millis } from "#core/time.ts";
import { neighbourSolicitation, readAdvertisedStation } from "#broker/dhcp6/discovery.ts";
import { ETHERTYPE_IPV6 } from "#broker/dhcp6/packet.ts";
import { socketCalls } from "#broker/linux/libc.ts";
import { neighbourAdvertisementsFilter } from "#broker/linux/packets/dhcp-filter.ts";
import {
  attachFilter,
  bindSocket,
  linkAddress,
  openFrameSocket,
} from "#broker/linux/packets/dhcp-libc.ts";
import type { NodeLink } from "#broker/node/machine.ts";

/** Together longer than the 0.8 s for which a Linux proxy may delay its answer. */
const [ATTEMPTS, PATIENCE] = [2, 500];
/** Solicitations between two rests, and the frames read after each. */
const [BURST, REST, READ_LIMIT] = [32, 10, 1_024];
const FRAME_BYTES = 1_514;

/** A node answers for this twin, which no guest can have. So another node finds the range in use before it has guests. */
export const markerOf = (prefix: Prefix, subnet: Prefix): Ip =>
  twinOf(prefix, ipFromNumber(4, prefixLast(subnet)));

/** The MAC of each address for which another host answers. Throws `system-failure` without CAP_NET_RAW. */
export async function otherHolders(
  { index, mac, addresses }: NodeLink,
  prefix: Prefix,
  wanted: readonly Ip[],
): Promise<ReadonlyMap<Ip, Mac>> {
  const own = addresses.find((one) => isOnLink(prefix, one))?.ip;
  if (own === undefined || mac === undefined) return new Map();
  // Some routers answer for every address. A random one, which no host has, shows them.
  const control = ipFromNumber(6, prefixOf(own, 64).base + randomBytes(8).readBigUInt64BE());
  const macs = new Map([control, ...wanted].map((ip) => [ip, new Set<Mac>()]));
  using opened = new DisposableStack();
  const fd = opened.adopt(openFrameSocket(), socketCalls.close);
  const to = linkAddress(index, ETHERTYPE_IPV6);
  attachFilter(fd, neighbourAdvertisementsFilter());
  bindSocket(fd, to, "the socket for neighbour discovery");

  async function receive(after: Millis): Promise<void> {
    await delay(after);
    const frame = Buffer.alloc(FRAME_BYTES);
    for (let count = 0; count < READ_LIMIT; count++) {
      const length = Number(socketCalls.recv(fd, frame, frame.length, 0));
      if (length < 0) return;
      const station = readAdvertisedStation(frame.subarray(0, length));
      if (station !== undefined && station.mac !== mac) macs.get(station.ip)?.add(station.mac);
    }
  }

  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    for (const [place, target] of [...macs.keys()].entries()) {
      const frame = neighbourSolicitation({ mac, ip: own }, target);
      socketCalls.sendto(fd, frame, frame.length, 0, to, to.length);
      if ((place + 1) % BURST === 0) await receive(REST);
    }
    await receive(PATIENCE);
  }
  const routers = macs.get(control) ?? new Set();
  return new Map(
    [...macs].flatMap(([ip, found]) => {
      const [holder] = found.difference(routers);
      return holder === undefined ? [] : [[ip, holder] as const];
    }),
  );
}
