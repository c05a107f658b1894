// Hears what DHCP servers say on the bridge, and asks as a guest would: how a second server on it is found.

import { readFileSync } from "node:fs";
import {
  type Ip,
  type Mac,
  ipv4FromUint,
  macFromBytes,
  macToBytes,
  parseMac,
} from "#core/address/address.ts";
import { unlessMissing } from "#core/errors.ts";
import type { HeardReply, ReplyTap } from "#broker/dhcp/socket-port.ts";
import { serverRepliesFilter } from "./dhcp-filter.ts";
import {
  attachFilter,
  bindToArrivals,
  linkAddress,
  openFrameSocket,
  setOption,
} from "./dhcp-libc.ts";
import { writeDatagram } from "./ip-datagram.ts";
import { int32, interfaceIndex, socketCalls } from "#broker/linux/libc.ts";
import { ETHERTYPE_IPV4 } from "./packet-outbox.ts";

const FRAME_BYTES = 2_048;
/** A flood of replies is cut off by the kernel. */
const RECEIVE_BUFFER_BYTES = 64 * 1024;
const READ_LIMIT = 64;
const ETHERNET_HEADER = 14;
/** Without options (RFC 791 3.1). */
const IP_HEADER = 20;
const UDP_HEADER = 8;
const SERVER_PORT = 67;
const CLIENT_PORT = 68;
const BROADCAST_FLOW = {
  source: 0,
  destination: 0xffffffff,
  sourcePort: CLIENT_PORT,
  destinationPort: SERVER_PORT,
};

/** `bridge` may be made anew: the tap follows it at the next look. While there is none, nothing is heard. */
export function openReplyTap(bridge: string): ReplyTap {
  let opened: { readonly fd: number; readonly link: number } | undefined;
  const frame = Buffer.alloc(FRAME_BYTES);
  const close = (): void => {
    if (opened !== undefined) socketCalls.close(opened.fd);
    opened = undefined;
  };
  const follow = (): typeof opened => {
    const link = interfaceIndex(bridge);
    if (link === opened?.link) return opened;
    close();
    if (link !== undefined) opened = { fd: openOn(link), link };
    return opened;
  };
  return {
    hear() {
      const tap = follow();
      const heard: HeardReply[] = [];
      for (let read = 0; tap !== undefined && read < READ_LIMIT; read++) {
        const length = socketCalls.recv(tap.fd, frame, frame.length, 0);
        if (length <= 0) break;
        const reply = replyIn(frame.subarray(0, length));
        if (reply !== undefined) heard.push(reply);
      }
      return heard;
    },
    ask(message) {
      const tap = follow();
      const mac = macOf(bridge);
      if (tap === undefined || mac === undefined) return;
      // The tap sends too: closing a second packet socket would block the broker for over 10 ms.
      frame.fill(0xff, 0, 6).set(macToBytes(mac), 6);
      frame.writeUInt16BE(ETHERTYPE_IPV4, 12);
      const length = writeDatagram(frame.subarray(ETHERNET_HEADER), BROADCAST_FLOW, message(mac));
      const address = linkAddress(tap.link, ETHERTYPE_IPV4);
      socketCalls.sendto(tap.fd, frame, ETHERNET_HEADER + length, 0, address, address.length);
    },
    [Symbol.dispose]: close,
  };
}

/** Undefined while there is no such link. */
function macOf(link: string): Mac | undefined {
  try {
    return parseMac(readFileSync(`/sys/class/net/${link}/address`, "utf8").trim());
  } catch (thrown) {
    return unlessMissing(thrown);
  }
}

/** Undefined for a frame without room for its headers: the filter looks at no more than it needs. */
function replyIn(frame: Buffer): HeardReply | undefined {
  const header = (frame.readUInt8(ETHERNET_HEADER) & 0x0f) * 4;
  if (header < IP_HEADER || frame.length < ETHERNET_HEADER + header + UDP_HEADER) return undefined;
  const mac: Mac = macFromBytes(frame.subarray(6, 12));
  const source: Ip = ipv4FromUint(frame.readUInt32BE(ETHERNET_HEADER + 12));
  // The frame is read again for the next one.
  const message = Uint8Array.from(frame.subarray(ETHERNET_HEADER + header + UDP_HEADER));
  return { mac, source, message };
}

function openOn(link: number): number {
  const fd = openFrameSocket();
  try {
    setOption(fd, "receiveBuffer", int32(RECEIVE_BUFFER_BYTES));
    attachFilter(fd, serverRepliesFilter());
    bindToArrivals(fd, link, "the socket that listens for other DHCP servers");
  } catch (thrown) {
    socketCalls.close(fd);
    throw thrown;
  }
  return fd;
}
