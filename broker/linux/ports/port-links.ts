// Reads and sets one bridge port at a time over rtnetlink, and reports which links changed.

import { macToBytes } from "#core/address/address.ts";
import type { PortLink, PortLinks } from "#broker/node/port-kernel.ts";
import { AF_BRIDGE } from "#broker/linux/libc.ts";
import { link, linkQuestion, readLink, setPortFlags } from "#broker/linux/netlink/link-codec.ts";
import { attribute, flag, messageType, uint32 } from "#broker/linux/netlink/netlink-codec.ts";
import { type NetlinkCalls, check } from "#broker/linux/netlink/netlink-calls.ts";
import { errno } from "#broker/linux/netlink/netlink-error.ts";
import { nda } from "#broker/linux/netlink/route-codec.ts";

/** Of linux/neighbour.h. */
const NUD_NOARP = 0x40;
const NTF_MASTER = 4;
/** The link, its namespace or its place on the bridge is gone. */
const GONE = [errno.notFound, errno.noDevice, errno.invalid, errno.notSupported];
/** With more notifications than this, reading all links is cheaper. */
const READ_LIMIT = 8_192;

/** `notifications` is subscribed to RTNLGRP_LINK. */
export function portLinks(calls: NetlinkCalls, notifications: NetlinkCalls): PortLinks {
  function get(index: number, flags: number, ...more: readonly Buffer[]): PortLink[] {
    const links: PortLink[] = [];
    const question = Buffer.concat([linkQuestion(index), ...more]);
    const code = calls.call(messageType.getLink, flags, question, (message) => {
      const found = readLink(message);
      if (found !== undefined) links.push(found);
    });
    // A peer may be in a namespace over which the broker has no rights.
    check(code, "read a network interface", index === 0 ? [] : [...GONE, errno.denied]);
    return links;
  }
  return {
    all: () => get(0, flag.dump),
    read: (index, namespace) =>
      namespace === undefined
        ? get(index, 0)[0]
        : get(index, 0, attribute(link.targetNamespace, uint32(namespace)))[0],
    changes(deleted) {
      const changed = new Set<number>();
      const { lost, more } = notifications.drain(READ_LIMIT, ({ type, body }) => {
        const index = body.readInt32LE(4);
        changed.add(index);
        // With the bridge's family, the link has only left its bridge.
        if (type === messageType.deleteLink && body[0] !== AF_BRIDGE) deleted(index);
      });
      return lost || more ? "lost" : changed;
    },
    setFlags(index, portFlags) {
      const { type, flags, body, what } = setPortFlags(index, portFlags);
      check(calls.call(type, flags, body), what, GONE);
    },
    forward(op, index, mac) {
      const header = Buffer.of(AF_BRIDGE, 0, 0, 0, ...uint32(index), NUD_NOARP, 0, NTF_MASTER, 0);
      const body = Buffer.concat([header, attribute(nda.mac, macToBytes(mac))]);
      const code =
        op === "add"
          ? calls.call(messageType.newNeighbour, flag.create | flag.replace, body)
          : calls.call(messageType.deleteNeighbour, 0, body);
      check(code, `${op} the forwarding entry of ${mac}`, GONE);
    },
  };
}
