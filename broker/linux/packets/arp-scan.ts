// Asks one link for many addresses at once, and collects every machine that answers (RFC 826).

import { setTimeout as delay } from "node:timers/promises";
import { type Ip, type Mac, macFromBytes, macToBytes } from "#core/address/address.ts";
import type { Millis } from "#core/time.ts";
import { socketCalls } from "#broker/linux/libc.ts";
import { readIp } from "#broker/linux/netlink/route-codec.ts";
import { type ArpQuestion, ETHERNET_ARP, arpRequest } from "./arp-probe.ts";
import { bindSocket, closeSocket, linkAddress, openFrameSocket } from "./dhcp-libc.ts";

const ATTEMPTS = 3;
const LOOK: Millis = 5;
/** Frames sent, and frames read, between two pauses. */
const [SEND_LIMIT, READ_LIMIT] = [128, 1_024];
/** Offsets in the frame. */
const at = { operation: 20, senderMac: 22, senderIp: 28, targetMac: 32, end: 42 } as const;
const [REQUEST, REPLY] = [1, 2];

export interface ArpScan extends Pick<ArpQuestion, "link" | "mac" | "sender"> {
  readonly wanted: readonly Ip[];
  /** Asks only this machine. Linux answers a broadcast for another host after up to 0.8 s, and a unicast at once. */
  readonly to?: Mac;
  /** How long each attempt waits. */
  readonly patience: Millis;
}

/** The addresses for which each machine answers. Throws `system-failure` without CAP_NET_RAW. */
export async function scanLink(scan: ArpScan): Promise<ReadonlyMap<Mac, ReadonlySet<Ip>>> {
  const socket = openFrameSocket();
  const wanted = new Set(scan.wanted);
  const answers = new Map<Mac, Set<Ip>>();
  const mark = Buffer.from(crypto.getRandomValues(new Uint8Array(6)));
  let isReflected = false;
  const frame = Buffer.alloc(128);
  async function listen(): Promise<void> {
    await delay(LOOK);
    for (let count = 0; count < READ_LIMIT; count++) {
      const length = socketCalls.recv(socket, frame, frame.length, 0);
      if (length < 0) return;
      const operation = length < at.end ? 0 : frame.readUInt16BE(at.operation);
      isReflected ||= operation === REQUEST && frame.includes(mark, at.targetMac);
      const ip = readIp(frame.subarray(at.senderIp, at.senderIp + 4));
      if (operation !== REPLY || ip === undefined || !wanted.has(ip)) continue;
      const mac = macFromBytes(frame.subarray(at.senderMac, at.senderIp));
      answers.set(mac, (answers.get(mac) ?? new Set<Ip>()).add(ip));
    }
  }
  try {
    bindSocket(socket, linkAddress(scan.link, ETHERNET_ARP), "a packet socket");
    for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
      for (const [index, ip] of scan.wanted.entries()) {
        const request = requestFor(scan, ip, mark, attempt === ATTEMPTS);
        socketCalls.send(socket, request, request.length, 0);
        if ((index + 1) % SEND_LIMIT === 0) await listen();
      }
      for (let waited = 0; waited < scan.patience; waited += LOOK) await listen();
    }
  } finally {
    closeSocket(socket);
  }
  // On a link that returns frames to their sender, this machine answers itself.
  if (isReflected) answers.delete(scan.mac);
  return answers;
}

function requestFor(scan: ArpScan, wanted: Ip, mark: Buffer, isLast: boolean): Buffer {
  const frame = arpRequest({ ...scan, wanted });
  // A request's target MAC means nothing, so it can mark the frame as ours.
  frame.set(mark, at.targetMac);
  if (scan.to !== undefined) frame.set(macToBytes(scan.to));
  // A switch drops the answer of a machine with our own MAC, unless it goes to all. Only a probe may ask for that: it teaches nothing.
  else if (isLast && scan.sender === "0.0.0.0") frame.fill(0xff, at.senderMac, at.senderIp);
  return frame;
}
