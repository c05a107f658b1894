// Simulated VMs, each on its own tap of a node's bridge. They speak DHCP only and need no process.

import { close } from "node:fs";
import { promisify } from "node:util";
import { type Mac, macFromBytes } from "#core/address/address.ts";
import { CHADDR, type DhcpWire, replyIn, requestFrame } from "./dhcp-wire.ts";
import { type BridgeLocation, type Tap, openTap } from "./tap.ts";

export interface VmPorts extends DhcpWire, AsyncDisposable {
  /**
   * The VM's tap, which is created on first use. `name` chooses a tap: a new one, a persistent one, or the tap of a
   * running VM, whose guest then uses a second MAC.
   */
  plug(mac: Mac, name?: string): Tap;
  /** Ends the VM. Its tap is deleted; a persistent tap loses its carrier. */
  unplug(mac: Mac): void;
}

export function openVmPorts(where: BridgeLocation): VmPorts {
  const taps = new Map<Mac, Tap>();
  const replies: Buffer[] = [];
  const plug = (mac: Mac, name?: string): Tap => {
    const open = name === undefined ? taps.get(mac) : taps.values().find((t) => t.name === name);
    if (taps.has(mac) && taps.get(mac) !== open)
      throw new Error(`${mac} already has a tap: unplug it first, or use a second set of VMs`);
    const tap = open ?? openTap(where, name);
    taps.set(mac, tap);
    return tap;
  };
  const unplug = (mac: Mac): void => {
    const tap = taps.get(mac);
    for (const [other, its] of taps) if (its === tap) taps.delete(other);
    tap?.[Symbol.dispose]();
  };
  return {
    plug,
    unplug,
    send: (mac, ...datagram) => plug(mac).send(requestFrame(mac, ...datagram)),
    hear() {
      if (replies.length === 0)
        for (const tap of taps.values()) replies.push(...repliesOn(tap, taps));
      return replies.shift();
    },
    [Symbol.dispose]: () => taps.keys().forEach(unplug),
    /** The kernel takes tens of milliseconds to delete a tap, so several are closed at once. */
    async [Symbol.asyncDispose]() {
      const open = new Set(taps.values());
      taps.clear();
      await Promise.all([...open].map(({ fd }) => promisify(close)(fd)));
    },
  };
}

/** A reply counts only on the port of the VM that it names. */
function* repliesOn(tap: Tap, taps: ReadonlyMap<Mac, Tap>): Generator<Buffer> {
  for (let frame = tap.receive(); frame !== undefined; frame = tap.receive()) {
    const reply = replyIn(frame);
    if (reply !== undefined && taps.get(macFromBytes(reply.subarray(CHADDR))) === tap) yield reply;
  }
}
