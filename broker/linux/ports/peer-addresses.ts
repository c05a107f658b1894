// Reads the IPv4 addresses of the namespaces behind the bridge's veths, and receives the kernel's notifications about them.

import type { Ip } from "#core/address/address.ts";
import { SECOND } from "#core/time.ts";
import type { PeerAddresses } from "#broker/node/port-kernel.ts";
import { addressesIn } from "#broker/linux/evidence/address-question.ts";
import { signalInput } from "#broker/linux/input-signal.ts";
import { int32, trySetOption } from "#broker/linux/libc.ts";
import { readAddress } from "#broker/linux/netlink/link-codec.ts";
import { NetlinkCalls, protocol } from "#broker/linux/netlink/netlink-calls.ts";
import { messageType } from "#broker/linux/netlink/netlink-codec.ts";

const RTNLGRP_IPV4_IFADDR = 5;
const READ_LIMIT = 4_096;
/** More than seven hundred addresses of one namespace. */
const LIMITS = { bytes: 65_536, time: SECOND };

export function openPeerAddresses(): PeerAddresses & Disposable {
  using opened = new DisposableStack();
  const socket = opened.use(new NetlinkCalls(protocol.route, [RTNLGRP_IPV4_IFADDR]));
  // The kernel then reports every namespace that a link of ours leads into. This needs CAP_NET_BROADCAST.
  const isNotified = trySetOption(socket.fd, "listenToAllNamespaces", int32(1)) === 0;
  let waiting: (() => void) | undefined;
  const input = opened.use(signalInput(socket.fd, () => waiting?.()));
  const held = opened.move();
  return {
    isNotified,
    of: (namespace) => addressesIn(namespace, LIMITS)?.ips ?? new Set(),
    changes() {
      const [added, removed]: [Ip[], Ip[]] = [[], []];
      const { lost, more } = socket.drain(READ_LIMIT, (message) => {
        const ip = readAddress({ ...message, type: messageType.newAddress })?.ip;
        if (ip !== undefined) (message.type === messageType.newAddress ? added : removed).push(ip);
      });
      return lost || more ? "lost" : { added, removed };
    },
    onceInput(action) {
      waiting = action;
      input.arm();
    },
    [Symbol.dispose]: () => held.dispose(),
  };
}
