// A simulated VM that keeps its address and its ARP cache when its tap changes, as in a live migration.

import { setTimeout as delay } from "node:timers/promises";
import {
  type Mac,
  ip as asIp,
  ipv4ToUint,
  macFromBytes,
  macToBytes,
} from "#core/address/address.ts";
import { openVms } from "./guest-wire.ts";
import { type BridgeLocation, type Tap, openTap } from "./tap.ts";
import { WAIT_LIMIT_MS } from "./wait-for.ts";

const BROADCAST = Buffer.alloc(6, 0xff);
const [IPV4, ARP] = [0x0800, 0x0806];
const hex = (text: string): Buffer => Buffer.from(text, "hex");
const bytesOf = (ip: string): Buffer => hex(ipv4ToUint(asIp(ip)).toString(16).padStart(8, "0"));

function withChecksum(bytes: Buffer, at: number): Buffer {
  let sum = 0;
  for (let word = 0; word < bytes.length; word += 2) sum += bytes.readUInt16BE(word);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  bytes.writeUInt16BE(~sum & 0xffff, at);
  return bytes;
}

/** The RARP request that QEMU sends for a VM that it has resumed. */
export function announce(tap: Tap, mac: Mac): void {
  const own = macToBytes(mac);
  const request = [hex("80350001080006040003"), own, Buffer.alloc(4), own, Buffer.alloc(22)];
  tap.send(Buffer.concat([BROADCAST, own, ...request]));
}

export interface RunningVm extends Disposable {
  readonly ip: string;
  /** Its tap and its ARP cache, for the report of a failure. */
  describe(): string;
  /** Opens a tap there, and announces the VM. The old tap stays open until the result is disposed. */
  resumeOn(node: BridgeLocation): Disposable;
  /** Pings through the cached gateway, `every` so many milliseconds, until an answer comes. False after `limit` without one. */
  reaches(target: string, limit?: number, every?: number): Promise<boolean>;
}

/** With `fixed`, the VM uses that address without DHCP. */
export async function runVm(node: BridgeLocation, mac: Mac, fixed?: string): Promise<RunningVm> {
  const vms = openVms(node);
  const ip = fixed ?? (await vms.boot(mac));
  let tap: Tap = vms.plug(mac);
  let port: Disposable = {
    [Symbol.dispose]() {
      // The tap must be gone before the test's next step, such as a stop of the broker.
      vms.unplug(mac);
      void vms[Symbol.asyncDispose]();
    },
  };
  const [own, address] = [Buffer.from(macToBytes(mac)), bytesOf(ip)];
  const gateway = bytesOf(ip.replace(/\d+$/, "1"));
  let gatewayMac: Buffer | undefined;
  let sequence = 0;
  const send = (to: Buffer, type: number, ...parts: Buffer[]) =>
    tap.send(Buffer.concat([to, own, Buffer.of(type >> 8, type & 0xff), ...parts]));

  function ping(target: string): void {
    if (gatewayMac === undefined)
      return send(BROADCAST, ARP, hex("0001080006040001"), own, address, Buffer.alloc(6), gateway);
    const header = Buffer.concat([hex("4500001c0000400040010000"), address, bytesOf(target)]);
    const echo = hex(`080000000001${sequence.toString(16).padStart(4, "0")}`);
    send(gatewayMac, IPV4, withChecksum(header, 10), withChecksum(echo, 2));
  }

  function isAnswered(): boolean {
    for (let frame = tap.receive(); frame !== undefined; frame = tap.receive()) {
      const type = frame.readUInt16BE(12);
      if (type === ARP && frame.subarray(28, 32).equals(gateway))
        gatewayMac = frame.subarray(22, 28);
      const isReply = type === IPV4 && frame[23] === 1 && frame[34] === 0;
      if (isReply && frame.readUInt16BE(40) === sequence) return true;
    }
    return false;
  }

  return {
    ip,
    describe: () =>
      `${ip} (${mac}) on ${tap.name}, gateway ${gatewayMac ? macFromBytes(gatewayMac) : "unknown"}`,
    resumeOn(next) {
      const old = port;
      port = tap = openTap(next);
      announce(tap, mac);
      return old;
    },
    async reaches(target, limit = WAIT_LIMIT_MS, every = 5) {
      sequence++;
      for (const end = performance.now() + limit; performance.now() < end; await delay(every)) {
        if (isAnswered()) return true;
        ping(target);
        // The kernel mostly answers within the write, and the DHCP client empties a VM's first tap every few milliseconds.
        if (isAnswered()) return true;
      }
      return false;
    },
    [Symbol.dispose]() {
      port[Symbol.dispose]();
      // The number of a closed tap may be another file's by the next call.
      port = { [Symbol.dispose]: () => undefined };
    },
  };
}
