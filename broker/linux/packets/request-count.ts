// Counts the DHCP requests that reach the bridge from guests without an address. The kernel counts them, before iptables and
// nftables see them; nothing is read.

import { int32 } from "#broker/linux/libc.ts";
import { newcomersFilter } from "./dhcp-filter.ts";
import {
  attachFilter,
  bindToArrivals,
  closeSocket,
  openSocket,
  packetsSince,
  setOption,
} from "./dhcp-libc.ts";

export interface RequestCount {
  /** How many came since this was asked last. */
  since(): number;
  close(): void;
}

/** Throws when the kernel refuses a packet socket. */
export function countRequests(link: number): RequestCount {
  const fd = openSocket("packet");
  try {
    // The kernel makes it as small as it can: what has no room is counted all the same.
    setOption(fd, "receiveBuffer", int32(0));
    attachFilter(fd, newcomersFilter());
    bindToArrivals(fd, link, "the counting socket");
  } catch (thrown) {
    closeSocket(fd);
    throw thrown;
  }
  return { since: () => packetsSince(fd), close: () => closeSocket(fd) };
}
