// The DHCP requests that VMs sent before the broker bound port 67. The rule that logs requests outlives a broker, and under
// systemd so does the log's socket.

import { type Ip, ipv4FromUint } from "#core/address/address.ts";
import { readRequest } from "#broker/dhcp/message.ts";
import type { FrameLog } from "#broker/node/port-kernel.ts";
import { requestIn } from "./request-ports.ts";

/** More records than the log's socket holds. */
const READ_LIMIT = 65_536;
const ETH_P_IP = 0x0800;
/** Offsets in an IPv4 header. */
const [SOURCE, DESTINATION] = [12, 16];
const BROADCAST = ipv4FromUint(0xffffffff);

export interface MissedRequest {
  readonly datagram: Uint8Array;
  readonly source: Ip;
  readonly port: number;
}

/**
 * Empties the log, and returns each VM's last message if that waits for an answer. A RELEASE or DECLINE is left out: its age is
 * unknown, and it would end a lease.
 */
export function missedRequests(
  log: FrameLog | undefined,
  node: { isPort(index: number): boolean; isGateway(ip: Ip): boolean },
): MissedRequest[] {
  const last = new Map<string, MissedRequest>();
  for (let count = 0; count < READ_LIMIT; count++) {
    const frame = log?.read();
    if (frame === undefined) break;
    const { packet, port, mac, etherType, vlan } = frame;
    const message = etherType === ETH_P_IP && vlan === undefined ? requestIn(frame) : undefined;
    if (message === undefined || !node.isPort(port)) continue;
    const destination = ipv4FromUint(packet.readUInt32BE(DESTINATION));
    if (destination !== BROADCAST && !node.isGateway(destination)) continue;
    const source = ipv4FromUint(packet.readUInt32BE(SOURCE));
    const request = readRequest(message, source);
    if (typeof request === "string" || request.relay !== undefined) continue;
    const sender = `${port} ${mac}`;
    if (request.type !== "discover" && request.type !== "request") last.delete(sender);
    // The next read overwrites the frame.
    else last.set(sender, { datagram: Buffer.from(message), source, port });
  }
  return [...last.values()];
}
