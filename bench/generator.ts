// The VMs of a benchmark: each has its own tap on the server's bridge, and guests.c sends and times their DHCP messages.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { type Mac, macFromBytes } from "#core/address/address.ts";
import type { NetworkNamespace } from "#test/kit/namespaces.ts";
import { type Tap, openTap } from "#test/kit/tap.ts";
import { compile } from "./compiled.ts";
import { median } from "./median.ts";
import { BRIDGE } from "./node.ts";

/** Requests a second while VMs wait for a server to start. */
const RETRY_RATE = 200;
/** Every server keeps up with so many VMs a second. */
const GENTLE_RATE = 200;
/** The kernel deletes a group of links much faster than one link after another. */
const GROUP = 7;

/** Times are in milliseconds. */
export interface Boot {
  readonly bound: number;
  /** DISCOVER to ACK. */
  readonly p50: number;
  /** The first DISCOVER to the last ACK. */
  readonly lastAck: number;
}

export class Vms implements AsyncDisposable {
  readonly #namespace: NetworkNamespace;
  readonly #isolate: boolean;
  readonly #addresses = new Set<number>();
  readonly #taps: Tap[] = [];
  #waiting: Tap[] = [];
  #nextMac = 1;

  /** `isolate` is for servers that do not isolate ports. Otherwise their bridge would copy each request to every VM. */
  constructor(namespace: NetworkNamespace, { isolate }: { readonly isolate: boolean }) {
    this.#namespace = namespace;
    this.#isolate = isolate;
  }

  /** Creates the taps of the VMs that boot next. */
  async plug(count: number): Promise<void> {
    const bridge = { namespace: this.#namespace, bridge: BRIDGE };
    this.#waiting = Array.from({ length: count }, () => openTap(bridge));
    this.#taps.push(...this.#waiting);
    if (this.#isolate) await this.#set(this.#waiting, "type bridge_slave isolated on");
  }

  /** Creates one tap that is not isolated, for a VM that the caller boots. */
  plugOne(): { readonly tap: Tap; readonly mac: Mac } {
    const tap = openTap({ namespace: this.#namespace, bridge: BRIDGE });
    this.#taps.push(tap);
    const bytes = Buffer.of(0x02, 0x47, 0, 0, 0, 0);
    bytes.writeUInt32BE(this.#nextMac++, 2);
    return { tap, mac: macFromBytes(bytes) };
  }

  /** Boots the VMs of the last `plug`, so many a second. */
  boot(rate: number): Promise<Boot> {
    return this.#run("all", rate);
  }

  /** Milliseconds until one VM of the last `plug` has an address. These VMs retransmit. */
  async firstServed(): Promise<number> {
    const { bound, lastAck } = await this.#run("first", RETRY_RATE);
    if (bound === 0) throw new Error("the server gave no VM an address");
    return lastAck;
  }

  /** Waits for the server and brings up so many VMs. */
  async fill(count: number): Promise<void> {
    await this.plug(1);
    await this.firstServed();
    for (let running = 1; running < count;) {
      await this.plug(count - running);
      running += (await this.boot(GENTLE_RATE)).bound;
    }
  }

  async deleteAll(): Promise<void> {
    const taps = this.#taps.splice(0);
    if (taps.length === 0) return;
    await this.#set(taps, `group ${GROUP}`);
    await this.#namespace.exec(["ip", "link", "delete", "group", String(GROUP)]);
    for (const tap of taps) tap[Symbol.dispose]();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.deleteAll();
  }

  async #set(taps: readonly Tap[], setting: string): Promise<void> {
    const input = taps.map(({ name }) => `link set ${name} ${setting}\n`).join("");
    await this.#namespace.exec(["ip", "-batch", "-"], { input });
  }

  async #run(mode: "all" | "first", rate: number): Promise<Boot> {
    const fds = this.#waiting.splice(0).map(({ fd }) => fd);
    const words = [mode, this.#nextMac, fds.length, rate].map(String);
    this.#nextMac += fds.length;
    const child = spawn(await compile("guests"), words, {
      stdio: ["ignore", "pipe", "inherit", ...fds],
    });
    let output = "";
    child.stdout?.setEncoding("utf8").on("data", (text: string) => (output += text));
    const [code] = await once(child, "close");
    if (code !== 0) throw new Error(`the guests program ended with ${code}`);
    const vms = output
      .split("\n")
      .slice(0, -1)
      .map((line) => {
        const [address = 0, discover = 0, ack = 0] = line.split(" ").map(Number);
        if (this.#addresses.has(address)) throw new Error(`two VMs got address number ${address}`);
        this.#addresses.add(address);
        return { discover, ack };
      });
    return {
      bound: vms.length,
      p50: median(vms.map(({ discover, ack }) => ack - discover)),
      lastAck: vms.length === 0 ? Number.NaN : Math.max(...vms.map(({ ack }) => ack)),
    };
  }
}
