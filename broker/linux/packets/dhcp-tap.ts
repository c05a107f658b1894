// The one packet socket that watches DHCP on the bridge: it hears other servers' replies, and counts guests' requests.
// The kernel runs each such socket's filter on every frame that guests send to the node, so both jobs share one.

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
import type { DhcpTap, HeardReply } from "#broker/dhcp/socket-port.ts";
import { COUNTED_BYTES, tapFilter } from "./dhcp-filter.ts";
import {
  attachFilter,
  bindToArrivals,
  linkAddress,
  openFrameSocket,
  receiveMessages,
  setOption,
} from "./dhcp-libc.ts";
import { writeDatagram } from "./ip-datagram.ts";
import { int32, socketCalls } from "#broker/linux/libc.ts";
import { errno } from "#broker/linux/netlink/netlink-error.ts";
import { lastErrno } from "#io/libc-call.ts";
import { LENGTH_OFFSET, MESSAGE_SIZE, SLOTS, messageSlots } from "./message-slots.ts";
import { ETHERTYPE_IPV4, LINK_ADDRESS_SIZE } from "./packet-outbox.ts";

const FRAME_BYTES = 2_048;
/** Holds about 3,000 requests, so that a full bridge that boots at once leaves room for replies. */
const RECEIVE_BUFFER_BYTES = 2 << 20;
/** Enough calls to empty that buffer. */
const CALL_LIMIT = 128;
/** Replies that are kept for the next `hear`. More of them between two counts are a flood. */
const REPLY_LIMIT = 64;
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

/** `linkOf` gives the bridge's index. The tap follows a new bridge at its next call, and sees nothing while there is none. */
export function openDhcpTap(bridge: string, linkOf: () => number | undefined): DhcpTap {
  let opened: { readonly fd: number; readonly link: number } | undefined;
  const memory = messageSlots(FRAME_BYTES, LINK_ADDRESS_SIZE);
  const words = new Uint32Array(memory.messages.buffer);
  const heard: HeardReply[] = [];
  /** Both since the last count. */
  let [requests, replies] = [0, 0];
  let hearsReplies = true;
  const close = (): void => {
    if (opened !== undefined) socketCalls.close(opened.fd);
    opened = undefined;
  };
  const follow = (): typeof opened => {
    const link = linkOf();
    if (link === opened?.link) return opened;
    close();
    if (link !== undefined) opened = { fd: openOn(link, hearsReplies), link };
    return opened;
  };
  const keepReply = (slot: number, length: number): void => {
    replies += 1;
    if (heard.length === REPLY_LIMIT) return;
    const start = slot * FRAME_BYTES;
    const reply = replyIn(memory.datagrams.subarray(start, start + length));
    if (reply !== undefined) heard.push(reply);
  };
  const drain = (): void => {
    const tap = follow();
    for (let call = 0; tap !== undefined && call < CALL_LIMIT; call++) {
      const count = receiveMessages(tap.fd, memory.messages, SLOTS);
      // After the bridge was down, one call fails although frames wait.
      if (count === 0 && lastErrno() === errno.networkDown) continue;
      for (let slot = 0; slot < count; slot++) {
        const length = words[(slot * MESSAGE_SIZE + LENGTH_OFFSET) / 4] ?? 0;
        if (length === COUNTED_BYTES) requests += 1;
        else keepReply(slot, length);
      }
      if (count < SLOTS) return;
    }
  };
  return {
    hear() {
      drain();
      return heard.splice(0);
    },
    countRequests() {
      drain();
      // A flood of replies would fill the buffer and hide all requests. So requests get it to themselves until the next count.
      const isFlooded = hearsReplies && replies > REPLY_LIMIT;
      if (opened !== undefined && hearsReplies === isFlooded)
        attachFilter(opened.fd, tapFilter(!isFlooded));
      hearsReplies = !isFlooded;
      const count = requests;
      [requests, replies] = [0, 0];
      return count;
    },
    ask(message) {
      const tap = follow();
      const mac = macOf(bridge);
      if (tap === undefined || mac === undefined) return;
      // The tap sends too: closing a second packet socket would block the broker for over 10 ms.
      const frame = memory.datagrams.subarray(0, FRAME_BYTES);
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

function openOn(link: number, withReplies: boolean): number {
  const fd = openFrameSocket();
  try {
    setOption(fd, "receiveBufferForce", int32(RECEIVE_BUFFER_BYTES));
    attachFilter(fd, tapFilter(withReplies));
    bindToArrivals(fd, link, "the socket that watches DHCP");
  } catch (thrown) {
    socketCalls.close(fd);
    throw thrown;
  }
  return fd;
}
