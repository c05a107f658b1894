// Makes frames arrive on a link as if its far end had sent them. A hypervisor holds a VM's tap, so the host cannot write into it.

import { randomBytes } from "node:crypto";
import { ICMPV6, writeFrame } from "#broker/dhcp6/packet.ts";
import { runCommand } from "#broker/linux/command.ts";
import { interfaceIndex, socketCalls } from "#broker/linux/libc.ts";
import { sendArp } from "#broker/linux/packets/arp-scan.ts";
import { closeSocket, linkAddress, openFrameSocket } from "#broker/linux/packets/dhcp-libc.ts";
import { type Mac, ipFamily, ipv4ToUint, macToBytes } from "#core/address/address.ts";
import { complement, sum } from "#broker/dhcp/checksum.ts";
import { HEADERS_SIZE, writeDatagram, writeIpHeader } from "#broker/linux/packets/ip-datagram.ts";
import { ETHER_TYPES } from "./capture.ts";
import { type Flow, INJECTOR } from "./journey.ts";
import { addVeth, createNamespace, randomMac } from "./namespace.ts";
import { ECHO, PROTOCOLS, TCP_FLAGS } from "./packet.ts";

/** Marks our TCP segments for the rule that holds them back. */
export const SEQUENCE = 0x636f_636f;
const LARGEST_MTU = "65535";

export interface Injector extends AsyncDisposable {
  /** `to` is the frame's destination. Without it, the frame is for the link's own IP stack. */
  send(flow: Flow, to?: Mac, flag?: keyof typeof TCP_FLAGS): void;
}

/**
 * A veth whose tc filter redirects frames from `mac` into the link. It ends with the namespace of its peer, which only this
 * process holds. Throws where tc or the kernel's act_mirred is missing.
 */
export async function openInjector(link: string, mac: Mac): Promise<Injector> {
  await using undo = new AsyncDisposableStack();
  const namespace = undo.use(createNamespace());
  const name = INJECTOR + randomBytes(4).toString("hex");
  const own = randomMac();
  const mtu = ["mtu", LARGEST_MTU];
  await addVeth(namespace, { name, own: ["address", own, ...mtu], peer: mtu }, undo);
  const redirect = ["action", "mirred", "ingress", "redirect", "dev", link];
  await runCommand("tc", ["qdisc", "add", "dev", name, "ingress"]);
  await runCommand("tc", [
    "filter",
    "add",
    "dev",
    name,
    "ingress",
    "u32",
    "match",
    "ether",
    "src",
    mac,
    ...redirect,
  ]);
  const [fd, index = 0] = namespace.inside(
    () => [openFrameSocket(), interfaceIndex("eth0")] as const,
  );
  undo.adopt(fd, closeSocket);
  const kept = undo.move();
  return {
    send(flow, to = own, flag = "syn") {
      if (flow.protocol === "arp")
        return void sendArp(fd, index, {
          sender: { mac, ip: flow.from.ip },
          target: { ip: flow.to.ip },
        });
      sendFrame(fd, index, frameOf(flow, mac, to, flag));
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

/** The request of an IP flow, from one MAC to another. */
export function frameOf(
  flow: Flow,
  from: Mac,
  to: Mac,
  flag: keyof typeof TCP_FLAGS = "syn",
): Buffer {
  const type = Buffer.of(ETHER_TYPES.ip >> 8, 0);
  const ping = Buffer.of(ECHO[6].request, 0, 0, 0, flow.port >> 8, flow.port, 0, 0);
  return ipFamily(flow.from.ip) === 6
    ? writeFrame({ mac: from, ip: flow.from.ip }, { mac: to, ip: flow.to.ip }, ICMPV6, ping)
    : Buffer.concat([macToBytes(to), macToBytes(from), type, datagram(flow, flag)]);
}

export function sendFrame(fd: number, link: number, frame: Buffer): void {
  const address = linkAddress(link, frame.readUInt16BE(12));
  socketCalls.sendto(fd, frame, frame.length, 0, address, address.length);
}

/** A ping (RFC 792), a UDP datagram, or a TCP segment (RFC 9293). Zeros pad it to its size. */
function datagram(flow: Flow, flag: keyof typeof TCP_FLAGS): Buffer {
  const { from, to, protocol, port, serverPort, payload } = flow;
  const size = payload
    ? HEADERS_SIZE + payload.length
    : ((flag === "syn" ? flow.size : undefined) ?? 40);
  const bytes = Buffer.alloc(size);
  const body = bytes.subarray(20);
  const ends = { source: ipv4ToUint(from.ip), destination: ipv4ToUint(to.ip) };
  if (payload) {
    writeDatagram(bytes, { ...ends, sourcePort: port, destinationPort: serverPort }, payload);
    writeIpHeader(bytes, ends, PROTOCOLS.udp, size, port);
    return bytes;
  }
  writeIpHeader(bytes, ends, PROTOCOLS[protocol === "tcp" ? "tcp" : "icmp"], size, port);
  if (protocol === "tcp") {
    body.set([port >> 8, port, serverPort >> 8, serverPort]);
    // The SYN has taken one number.
    body.writeUInt32BE(SEQUENCE + (flag === "syn" ? 0 : 1), 4);
    body.set([0x50, TCP_FLAGS[flag], 0xff, 0xff], 12);
    // The pseudo header: both addresses stand right before the body.
    body.writeUInt16BE(complement(sum(bytes, 12, size, PROTOCOLS.tcp + body.length)), 16);
  } else {
    body.set([ECHO[4].request, 0, 0, 0, port >> 8, port]);
    body.writeUInt16BE(complement(sum(bytes, 20, size, 0)), 2);
  }
  return bytes;
}
