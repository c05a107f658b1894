// The DHCPv6 server. It takes the same lease as DHCPv4 does, and gives the VM the twin of that address.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Prefix } from "#core/address/prefix.ts";
import { ipv4OfTwin, twinOf } from "#core/address/twin.ts";
import { asError } from "#core/errors.ts";
import type { Millis } from "#core/time.ts";
import { Admission } from "#broker/dhcp/admission.ts";
import type { DropReason, Tally } from "#broker/dhcp/counters.ts";
import { OFFER_DROPS, PER_GUEST, type VmLeasing } from "#broker/dhcp/server.ts";
import { TokenBuckets } from "#broker/dhcp/token-buckets.ts";
import { type Dhcp6Request, readRequest } from "./message.ts";
import type { Station } from "./packet.ts";
import { type Dhcp6Answer, type Dhcp6Settings, writeReply } from "./reply.ts";

const SUCCESS: Dhcp6Answer = { kind: "status", status: "success" };
const NOT_ON_LINK: Dhcp6Answer = { kind: "status", status: "not-on-link" };

/** The kernel reports the port and the MAC of each frame. They alone identify a VM. */
export interface Client extends Station {
  readonly port: number;
}

export interface Dhcp6ServerSettings extends Dhcp6Settings {
  readonly prefix: Prefix;
  /** The IPv4 ranges that the node serves. */
  readonly subnets: readonly Prefix[];
  readonly leaseSeconds: number;
}

export interface Dhcp6ServerOptions {
  readonly leasing: VmLeasing;
  /** The IPv4 address that the MAC holds. */
  readonly addressOf: (mac: Mac) => Ip | undefined;
  /** Whether the VM may be between two nodes. `ip` is the address whose twin it uses; undefined if that is none of this node's. */
  readonly isMoving?: (mac: Mac, ip: Ip | undefined) => boolean;
  readonly send: (client: Client, datagram: Buffer) => void;
  readonly tally: Tally;
  readonly now: () => Millis;
}

interface Arrival {
  readonly client: Client;
  readonly request: Dhcp6Request;
  readonly settings: Dhcp6ServerSettings;
}

type Outcome =
  | Dhcp6Answer
  | { readonly kind: "drop"; readonly reason: DropReason; readonly why?: string };

export class Dhcp6Server {
  readonly #options: Dhcp6ServerOptions;
  readonly #buckets = new TokenBuckets(PER_GUEST);
  readonly #admission = new Admission<Arrival>((arrival) => void this.#attend(arrival));
  #isStopped = false;

  constructor(options: Dhcp6ServerOptions) {
    this.#options = options;
  }

  /** `datagram` starts at the UDP header. The caller must not change it afterwards. */
  receive(client: Client, datagram: Buffer, settings: Dhcp6ServerSettings): void {
    const { tally, now } = this.#options;
    const request = readRequest(datagram);
    if (typeof request === "string") return this.#drop(client, request);
    tally.count(`v6-${request.type}`);
    if (this.#isStopped) return this.#drop(client, "stopping");
    if (!this.#buckets.take(`${client.port} ${client.mac}`, now()))
      return this.#drop(client, "rate");
    if (!this.#admission.admit({ client, request, settings })) this.#drop(client, "busy");
  }

  /** Waits for the requests that have reached the ledger. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const { client } of this.#admission.dismiss()) this.#drop(client, "stopping");
    await this.#admission.idle();
  }

  async #attend(arrival: Arrival): Promise<void> {
    const { client, request, settings } = arrival;
    this.#admission.began();
    try {
      const outcome = await this.#answer(arrival);
      if (outcome.kind === "drop") this.#drop(client, outcome.reason, outcome.why);
      else this.#options.send(client, writeReply(request, outcome, settings));
    } catch (thrown) {
      this.#drop(client, "unbound", asError(thrown).message);
    } finally {
      this.#admission.ended();
    }
  }

  async #answer(arrival: Arrival): Promise<Outcome> {
    const { type, association } = arrival.request;
    if (type === "release" || type === "decline") return this.#giveUp(arrival, type);
    if (type === "confirm" && !association?.addresses.length)
      return { kind: "drop", reason: "incomplete" };
    return association === undefined ? { kind: "settings" } : this.#lease(arrival);
  }

  async #giveUp(
    { client: { mac, port }, request, settings }: Arrival,
    type: "release" | "decline",
  ): Promise<Outcome> {
    const { leasing, addressOf } = this.#options;
    const ip = addressOf(mac);
    if (ip !== undefined && request.association?.addresses.includes(twinOf(settings.prefix, ip)))
      await leasing[type]({ mac, ip, ipv6: true }, port);
    return SUCCESS;
  }

  /** The server chooses the address in every message, so one that is unknown here, or wrong, needs no second exchange. */
  async #lease({ client: { mac, port }, request, settings }: Arrival): Promise<Outcome> {
    const { leasing } = this.#options;
    const { prefix, subnets, leaseSeconds: seconds } = settings;
    const { type, rapidCommit, hostName } = request;
    const named = request.association?.addresses ?? [];
    const [requested] = named.flatMap((twin) => ipv4OfTwin(prefix, twin, subnets) ?? []);
    // A client without an answer keeps its address and asks again. Any answer here would end that address.
    const isUsed = named.length > 0 && ["renew", "rebind", "confirm"].includes(type);
    if (isUsed && this.#options.isMoving?.(mac, requested) === true)
      return { kind: "drop", reason: "unbound", why: `${named[0]} is on another node` };
    const sender = { mac, ipv6: true, ...(hostName && { guest: { hostname: hostName } }) };
    const offer = await leasing.offer({ ...sender, ...(requested && { requested }) }, port);
    if (offer.kind !== "offer") return { kind: "drop", reason: OFFER_DROPS[offer.kind] };
    const twin = twinOf(prefix, offer.ip);
    if (type === "solicit" && !rapidCommit) return { kind: "address", ip: twin, seconds };
    if (type === "confirm" && named.some((address) => address !== twin)) return NOT_ON_LINK;
    // A confirmed client goes on using the address, so the lease must cover that too.
    const bound = await leasing.bind({ ...sender, ip: offer.ip, mode: "selecting", seconds }, port);
    if (bound.kind !== "bound") return { kind: "drop", reason: "unbound", why: bound.reason };
    return type === "confirm" ? SUCCESS : { kind: "address", ip: twin, seconds: bound.seconds };
  }

  #drop({ mac }: Client, reason: DropReason, why?: string): void {
    const { tally, now } = this.#options;
    tally.drop(reason, now(), mac, why === undefined ? "DHCPv6" : `DHCPv6: ${why}`);
  }
}
