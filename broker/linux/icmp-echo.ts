// Sends ICMP echo requests with a chosen source and TTL, and collects their replies and errors (RFC 792).

import { randomInt } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { type Ip, ipv4FromUint, ipv4ToUint } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { DEFAULT_TTL, type Echo, type EchoAnswer } from "#broker/peers/route-probes.ts";
import { complement } from "#broker/dhcp/checksum.ts";
import { AF_INET, CLOEXEC, NONBLOCK, SOCK_RAW, int32, socketCalls } from "./libc.ts";
import { lastErrno } from "#io/libc-call.ts";

const [ICMP, SOL_IP, IP_HDRINCL] = [1, 0, 3];
const icmp = { reply: 0, request: 8, timeExceeded: 11 } as const;
const [IP_BYTES, ICMP_BYTES] = [20, 8];
const PATIENCE: Millis = SECOND;
const LOOK: Millis = 50;
/** The socket receives all of the host's ICMP. */
const READ_LIMIT = 1_024;

/** The answer to each request, or undefined. */
export async function sendEchoes(
  echoes: readonly Echo[],
): Promise<readonly (EchoAnswer | undefined)[]> {
  const socket = socketCalls.socket(AF_INET, SOCK_RAW | CLOEXEC | NONBLOCK, ICMP);
  if (socket < 0)
    throw new BrokerError("system-failure", `cannot open an ICMP socket (errno ${lastErrno()})`);
  const id = randomInt(2 ** 16);
  const answers: (EchoAnswer | undefined)[] = echoes.map(() => undefined);
  const packet = Buffer.alloc(256);
  try {
    socketCalls.setsockopt(socket, SOL_IP, IP_HDRINCL, int32(1), 4);
    for (const [sequence, echo] of echoes.entries()) {
      const request = requestOf(echo, id, sequence);
      // The kernel routes by this address, whatever the header says.
      const address = Buffer.concat([int32(AF_INET), Buffer.alloc(12)]);
      address.writeUInt32BE(ipv4ToUint(echo.via ?? echo.to), 4);
      // A request that the kernel refuses gets no answer, like one that is lost.
      socketCalls.sendto(socket, request, request.length, 0, address, address.length);
    }
    for (let waited = 0; waited < PATIENCE && answers.includes(undefined); waited += LOOK) {
      await delay(LOOK);
      for (let count = 0; count < READ_LIMIT; count++) {
        const length = socketCalls.recv(socket, packet, packet.length, 0);
        if (length < 0) break;
        const found = answerIn(packet.subarray(0, length), id);
        if (found !== undefined && found.sequence < echoes.length) answers[found.sequence] = found;
      }
    }
  } finally {
    socketCalls.close(socket);
  }
  return answers;
}

/** Sends three requests, because one may be lost. */
export async function answersPing(to: Ip): Promise<boolean> {
  const answers = await sendEchoes(Array.from({ length: 3 }, () => ({ to, ttl: DEFAULT_TTL })));
  return answers.some((answer) => answer?.isReply === true && answer.from === to);
}

/** The kernel fills in the IP header's length and checksum, and a missing source. */
function requestOf({ from, to, ttl }: Echo, id: number, sequence: number): Buffer {
  const packet = Buffer.alloc(IP_BYTES + ICMP_BYTES);
  packet.set([0x45], 0);
  packet.set([ttl, ICMP], 8);
  if (from !== undefined) packet.writeUInt32BE(ipv4ToUint(from), 12);
  packet.writeUInt32BE(ipv4ToUint(to), 16);
  const checksum = complement((icmp.request << 8) + id + sequence);
  for (const [index, word] of [icmp.request << 8, checksum, id, sequence].entries())
    packet.writeUInt16BE(word, IP_BYTES + 2 * index);
  return packet;
}

/** An error quotes the request's IP header and its first eight bytes. */
function answerIn(packet: Buffer, id: number): (EchoAnswer & { sequence: number }) | undefined {
  const start = (packet.readUInt8(0) & 0xf) * 4;
  const isReply = packet[start] === icmp.reply;
  if (!isReply && packet[start] !== icmp.timeExceeded) return undefined;
  const at = isReply ? start : start + ICMP_BYTES + IP_BYTES;
  if (packet.length < at + ICMP_BYTES || packet.readUInt16BE(at + 4) !== id) return undefined;
  const from = ipv4FromUint(packet.readUInt32BE(12));
  return { sequence: packet.readUInt16BE(at + 6), isReply, from, ttl: packet.readUInt8(8) };
}
