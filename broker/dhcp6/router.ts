// The node as the VMs' IPv6 router: it advertises itself on their ports, and answers their solicitations.

import type { Mac } from "#core/address/address.ts";
import { containsIp, formatPrefix } from "#core/address/prefix.ts";
import { LINK_LOCAL_ROUTER } from "#core/address/twin.ts";
import { isCocoonVm } from "#core/ledger/vm.ts";
import { MINUTE, type Millis } from "#core/time.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import type { Tally } from "#broker/dhcp/counters.ts";
import { PER_GUEST } from "#broker/dhcp/server.ts";
import { TokenBuckets } from "#broker/dhcp/token-buckets.ts";
import {
  type Advertisement,
  proxyAdvertisement,
  readSolicitation,
  routerAdvertisement,
  routerOverride,
} from "./discovery.ts";
import type { Packet } from "./packet.ts";
import type { Client } from "./server.ts";

/** Between two advertisements that say the same. */
const PERIOD = 5 * MINUTE;

export interface RouterOptions {
  readonly bridge: Pick<Bridge, "links" | "table" | "containerAt">;
  /** Whether the CNI bridge plugin put the port into hairpin mode, as it does for a pod before it asks for an address. */
  readonly isPluginHairpin: (port: number) => boolean;
  readonly portMtu: (port: number) => number | undefined;
  readonly send: (port: number, frame: Buffer) => void;
  readonly tally: Tally;
  readonly now: () => Millis;
}

/** Advertisements go to single ports. Pods, which get their routes by CNI, and foreign networks on the bridge receive none. */
export class Router {
  readonly #options: RouterOptions;
  readonly #buckets = new TokenBuckets(PER_GUEST);
  /** The port and its epoch in which each present MAC was greeted. */
  readonly #greeted = new Map<Mac, string>();
  /** These ports got an advertisement, and need each change, even if they have no lease. */
  readonly #reached = new Set<number>();
  #content: Advertisement | undefined;
  #advertised = { text: "", at: 0 };

  constructor(options: RouterOptions) {
    this.#options = options;
  }

  /** Call it every few seconds. It advertises to all VMs if anything has changed, or the period has passed. Undefined ends that. */
  async update(content: Advertisement | undefined): Promise<void> {
    const { bridge, now } = this.#options;
    this.#content = content;
    for (const port of this.#reached) if (!bridge.links.get(port)) this.#reached.delete(port);
    if (content === undefined) return;
    const { prefix, mtu, hasDefaultRoute } = content;
    const mac = bridge.links.bridge?.mac;
    const text = [prefix && formatPrefix(prefix), mtu, hasDefaultRoute, mac].join();
    const isDue = now() - this.#advertised.at >= PERIOD;
    if (text === this.#advertised.text && !isDue) return;
    this.#advertised = { text, at: now() };
    for (const { index } of bridge.links.all())
      if (
        this.#reached.has(index) ||
        (bridge.table.isOccupied(index) && bridge.table.macsOn(index).size > 0)
      )
        await this.#advertise(index);
  }

  /** Advertises once to a MAC that has appeared on a port. A migrated or restored VM does not solicit. */
  async greet(mac: Mac): Promise<void> {
    const { bridge, send } = this.#options;
    const { table, links } = bridge;
    const port = table.presentOn(mac);
    if (port === undefined) return void this.#greeted.delete(mac);
    const place = `${port} ${table.facts(port)?.epoch}`;
    if (this.#greeted.get(mac) === place || this.#content === undefined) return;
    this.#greeted.set(mac, place);
    await this.#advertise(port);
    // Linux ignores a router advertisement, with its MAC, if it has a static default route through that router.
    if (this.#reached.has(port) && links.bridge !== undefined)
      send(port, routerOverride({ mac: links.bridge.mac, ip: LINK_LOCAL_ROUTER }));
  }

  async receive(client: Client, packet: Packet): Promise<void> {
    const { bridge, tally, now, send } = this.#options;
    const { port, mac } = client;
    const solicitation = readSolicitation(packet);
    if (solicitation === undefined) return tally.drop("malformed", now(), mac, "ICMPv6");
    tally.count(solicitation.type);
    if (solicitation.type === "router-solicitation")
      return this.#buckets.take(`${port}`, now())
        ? this.#advertise(port)
        : tally.drop("rate", now(), mac, "router solicitation");
    const { target } = solicitation;
    const [prefix, own] = [this.#content?.prefix, bridge.links.bridge?.mac];
    // A solicitation from :: checks whether its target is a duplicate. An answer would take the address from the VM.
    if (own !== undefined && client.ip !== "::" && prefix && containsIp(prefix, target))
      send(port, proxyAdvertisement({ mac: own, ip: LINK_LOCAL_ROUTER }, client, target));
  }

  async #advertise(port: number): Promise<void> {
    const { bridge, portMtu, send } = this.#options;
    if (await this.#isOfPod(port)) return;
    const [content, mac] = [this.#content, bridge.links.bridge?.mac];
    if (content === undefined || mac === undefined) return;
    this.#reached.add(port);
    // The bridge drops a frame that is too large for the port, and sends no ICMP error.
    const mtu = Math.min(content.mtu, portMtu(port) ?? Infinity);
    send(port, routerAdvertisement({ mac, ip: LINK_LOCAL_ROUTER }, { ...content, mtu }));
  }

  async #isOfPod(port: number): Promise<boolean> {
    const { bridge, isPluginHairpin } = this.#options;
    if (bridge.links.get(port)?.peer === undefined) return false;
    const lease = await bridge.containerAt(port);
    return lease === undefined ? isPluginHairpin(port) : !isCocoonVm(lease);
  }
}
