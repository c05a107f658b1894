// A simulated VM: it asks by DHCP until it has an address, and then keeps sending from that address wherever it runs.

import { handleLoggedFrame } from "#broker/guards/logged-frames.ts";
import { ipBytes } from "#broker/linux/netlink/route-codec.ts";
import { type Ip, type Mac, macFromBytes } from "#core/address/address.ts";
import { decideSetVm } from "#core/decide/vm-record.ts";
import { defaults } from "#test/kit/services-on.ts";
import type { Broker } from "./broker.ts";
import type { Machine } from "./machine.ts";
import { outside, sleep } from "./time.ts";

/** Between two DHCP requests, and between two frames. */
const PERIOD = 2_000;
const ETH_P_IP = 0x0800;

export class Vm {
  readonly name: string;
  readonly mac: Mac;
  /** Whether the host knows it by name. */
  readonly isNamed: boolean;
  host: Machine | undefined;
  ip: Ip | undefined;
  #tap: { readonly port: number; isAnnounced: boolean } | undefined;

  constructor(number: number) {
    this.name = `vm-${number}`;
    this.mac = macFromBytes(Uint8Array.of(0x52, 0x54, 0, 0, 0, number));
    this.isNamed = number % 2 === 0;
  }

  /** Boots there, or migrates there if it runs. */
  runOn(host: Machine): void {
    this.#unplug();
    const tap = { port: host.kernel.addTap(), isAnnounced: !this.isNamed };
    [this.host, this.#tap] = [host, tap];
    host.kernel.setCarrier(tap.port, true);
    void outside.run(async () => {
      for (await sleep(50); this.#tap === tap; await sleep(PERIOD)) {
        const { serving, process } = host;
        if (serving !== undefined) void process.run(() => this.#speak(serving, host, tap));
      }
    });
  }

  stop(): void {
    this.#unplug();
    [this.host, this.ip] = [undefined, undefined];
  }

  /** Sends a DHCPRELEASE first. */
  shutDown(): void {
    const { host, mac, ip } = this;
    const port = this.#tap?.port;
    if (ip !== undefined)
      void host?.process.run(() => host.serving?.vms.release({ mac, ip }, port));
    this.stop();
  }

  #unplug(): void {
    if (this.#tap !== undefined) this.host?.kernel.remove(this.#tap.port);
    this.#tap = undefined;
  }

  async #speak(broker: Broker, host: Machine, tap: { port: number; isAnnounced: boolean }) {
    const { name, mac } = this;
    const { port } = tap;
    if (!tap.isAnnounced) {
      await broker.leasing.submit("RESERVE", (ledger) =>
        decideSetVm(ledger, { name, macs: [mac] }),
      );
      tap.isAnnounced = true;
    }
    if (this.#tap !== tap) return;
    if (this.ip !== undefined) return send(broker, host, { port, mac, ip: this.ip });
    const offer = await broker.vms.offer({ mac }, port);
    if (offer.kind !== "offer" || this.#tap !== tap || this.ip !== undefined) return;
    const seconds = defaults.dhcpLeaseSeconds;
    const answer = await broker.vms.bind({ mac, ip: offer.ip, mode: "selecting", seconds }, port);
    if (answer.kind === "bound" && this.#tap === tap) this.ip = offer.ip;
  }
}

/** The kernel logs a frame only if its source check drops it. */
function send(
  { guards, bridge }: Broker,
  { kernel }: Machine,
  { port, mac, ip }: { port: number; mac: Mac; ip: Ip },
): void {
  if (bridge.leases.holds(mac, ip) && bridge.table.presentOn(mac) === port) return;
  const packet = Buffer.alloc(40);
  packet.set(ipBytes(ip), 12);
  handleLoggedFrame(
    { prefix: "source", port, mac, etherType: ETH_P_IP, vlan: undefined, packet },
    {
      ...guards,
      kernel: kernel.calls,
      isGateway: () => false,
      flooded: () => undefined,
      serve: () => undefined,
      trouble(error) {
        throw error;
      },
    },
  );
  guards.ports.sync();
}
