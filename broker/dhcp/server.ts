// The DHCP server as a task: datagrams in, decisions, the ledger's answers, replies out; everything bounded.

import { asError } from "#core/errors.ts";
import type { Ip, Mac } from "#core/address/address.ts";
import type { Verb } from "#core/decide/effects.ts";
import type { GivenUp } from "#core/decide/give-up.ts";
import type { BindMode } from "#core/decide/sender.ts";
import type { BindOutcome, BindRequest, OfferOutcome, OfferRequest } from "#core/decide/vm.ts";
import type { Millis } from "#core/time.ts";
import { Admission } from "./admission.ts";
import { type DhcpEvent, Tally } from "./counters.ts";
import { type DhcpRequest, guestDetails, readRequest } from "./message.ts";
import { type DhcpReply, encodeReply } from "./reply.ts";
import { type Answer, type Responder, createResponder } from "./respond.ts";
import type { DhcpSettings } from "./settings.ts";
import type { Destination, DhcpSocket } from "./socket-port.ts";
import { TokenBuckets } from "./token-buckets.ts";

/** A boot takes two to four packets; a client in a loop gets no further than this. */
export const PER_GUEST = { burst: 8, perSecond: 2, keys: 16_384 };

/** `refused`: the MAC may not use the port. */
export type OfferAnswer = OfferOutcome | { readonly kind: "refused" };
/** `silent`: the request cannot be served now. The VM hears nothing and asks again. */
export type BindAnswer = BindOutcome | { readonly kind: "silent"; readonly reason: string };

/** What the server needs of the ledger. `port` is the index of the bridge port on which the request arrived. */
export interface VmLeasing {
  /** Holds an address in memory for 60 s. */
  offer(request: OfferRequest, port?: number): OfferAnswer | Promise<OfferAnswer>;
  /** `bound`: the lease is durable, and its guards and route are in the kernel. */
  bind(request: BindRequest, port?: number): Promise<BindAnswer>;
  release(request: GivenUp, port?: number): Promise<void>;
  decline(request: GivenUp, port?: number): Promise<void>;
  /** The VM took another server's offer. */
  abandon(request: { readonly mac: Mac }, port?: number): void;
}

/** The request's port. Undefined: it is served without one. `unknown`: it should have one, and is dropped. */
export type FindPort = (
  datagram: Uint8Array,
  request: DhcpRequest,
) => number | "unknown" | undefined;

interface Arrival {
  readonly request: DhcpRequest;
  readonly port: number | undefined;
}

export const OFFER_DROPS = {
  exhausted: "exhausted",
  closed: "closed",
  limited: "port-limit",
  refused: "wrong-port",
} as const;

export interface DhcpServerOptions {
  readonly socket: Pick<DhcpSocket, "receive"> & {
    /** `verb` is the request that the reply answers. */
    send(reply: Uint8Array, destination: Destination, verb: Verb): void;
  };
  readonly leasing: VmLeasing;
  readonly findPort?: FindPort;
  /** The trusted name of the VM with this MAC. */
  readonly nameOf?: (mac: Mac) => string | undefined;
  /** The MTU of the port with this index. */
  readonly portMtu?: (port: number) => number | undefined;
  readonly settings: DhcpSettings;
  readonly now: () => Millis;
  /** From 0 to 1, 1 excluded. */
  readonly random: () => number;
  /** Told of drops, at most a few a second. */
  readonly onEvent: (event: DhcpEvent) => void;
}
export interface DhcpServer {
  readonly name: "dhcp";
  /** Serves until the signal aborts, then waits for what it began. The socket stays open: it is the caller's. */
  run(signal: AbortSignal): Promise<void>;
  /** The DHCPv6 server counts here too. */
  readonly counters: Tally;
  /** What guests are told from now on. */
  configure(settings: DhcpSettings): void;
}

export function createDhcpServer(options: DhcpServerOptions): DhcpServer {
  const serving = new Serving(options);
  return {
    name: "dhcp",
    counters: serving.tally,
    run: (signal) => serving.run(signal),
    configure: (settings) => serving.configure(settings),
  };
}

class Serving {
  readonly tally: Tally;
  readonly #options: DhcpServerOptions;
  #responder: Responder;
  readonly #buckets = new TokenBuckets(PER_GUEST);
  readonly #admission = new Admission<Arrival>((arrival) => this.#attend(arrival));

  constructor(options: DhcpServerOptions) {
    this.#options = options;
    this.#responder = createResponder(options.settings, options.random);
    this.tally = new Tally(options.onEvent);
  }

  configure(settings: DhcpSettings): void {
    this.#responder = createResponder(settings, this.#options.random);
  }

  async run(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    const { socket, now } = this.#options;
    socket.receive((datagram, source) => this.#receive(datagram, source));
    await new Promise<void>((resolve) => {
      signal.addEventListener("abort", () => resolve(), { once: true });
    });
    socket.receive(() => this.tally.drop("stopping", now()));
    for (const { request } of this.#admission.dismiss())
      this.tally.drop("stopping", now(), request.mac);
    await this.#admission.idle();
  }

  #receive(datagram: Uint8Array, source: Ip): void {
    const now = this.#options.now();
    const request = readRequest(datagram, source);
    if (typeof request === "string") return this.tally.drop(request, now);
    this.tally.received[request.type] += 1;
    const port = this.#options.findPort?.(datagram, request);
    if (port === "unknown") return this.tally.drop("unknown-port", now, request.mac);
    if (!this.#buckets.take(request.mac, now)) return this.tally.drop("rate", now, request.mac);
    if (!this.#admission.admit({ request, port })) this.tally.drop("busy", now, request.mac);
  }

  #attend(arrival: Arrival): void {
    try {
      this.#handle(arrival);
    } catch (thrown) {
      this.tally.drop("unbound", this.#options.now(), arrival.request.mac, asError(thrown).message);
    }
  }

  #handle(arrival: Arrival): void {
    const { request, port } = arrival;
    const { leasing, now } = this.#options;
    const { mac } = request;
    const action = this.#responder.actionFor(request);
    switch (action.kind) {
      case "drop":
        return this.tally.drop(action.reason, now(), mac);
      case "offer":
        return this.#offer(arrival, action.requested, (ip) =>
          this.#send(request, this.#responder.offered(this.#named(request), ip, this.#mtuOf(port))),
        );
      case "rapid-commit":
        return this.#offer(arrival, action.requested, (ip) =>
          this.#begin(request, () => this.#bind(arrival, "rapid-commit", ip, action.seconds)),
        );
      case "bind":
        return this.#begin(request, () =>
          this.#bind(arrival, action.mode, action.ip, action.seconds),
        );
      case "release":
        return this.#begin(request, () => leasing.release({ mac, ip: action.ip }, port));
      case "decline":
        return this.#begin(request, () => leasing.decline({ mac, ip: action.ip }, port));
      case "abandon":
        leasing.abandon({ mac }, port);
        return this.tally.drop("other-server", now(), mac);
      case "inform":
        if (request.type === "inform")
          this.#send(request, this.#responder.informed(this.#named(request), this.#mtuOf(port)));
        return;
      default:
        return action satisfies never;
    }
  }

  #offer({ request, port }: Arrival, requested: Ip | undefined, offered: (ip: Ip) => void): void {
    const { leasing, now } = this.#options;
    const { mac } = request;
    const guest = guestDetails(request);
    const question = requested === undefined ? { mac } : { mac, requested };
    const answer = leasing.offer(guest === undefined ? question : { ...question, guest }, port);
    const settle = (offer: OfferAnswer): void =>
      offer.kind === "offer"
        ? offered(offer.ip)
        : this.tally.drop(OFFER_DROPS[offer.kind], now(), mac);
    if (answer instanceof Promise) this.#begin(request, () => answer.then(settle));
    else settle(answer);
  }

  async #bind({ request, port }: Arrival, mode: BindMode, ip: Ip, seconds: number): Promise<void> {
    const { leasing, now } = this.#options;
    const { mac } = request;
    const guest = guestDetails(request);
    const bind = { mac, ip, mode, seconds };
    const outcome = await leasing.bind(guest === undefined ? bind : { ...bind, guest }, port);
    if (outcome.kind === "bound")
      return this.#send(
        request,
        this.#responder.bound(this.#named(request), outcome.ip, outcome.seconds, this.#mtuOf(port)),
      );
    // A DISCOVER is never refused (RFC 2131 4.3.1): the guest asks again and gets another address.
    if (outcome.kind === "silent" || mode === "rapid-commit")
      return this.tally.drop("unbound", now(), mac, outcome.reason);
    const answer = this.#responder.refused(request, outcome.reason);
    if (answer === undefined) this.tally.drop("not-authoritative", now(), mac, outcome.reason);
    else this.#send(request, answer);
  }

  /** A reply repeats the request's host name. A trusted name takes its place, and that of the FQDN, which clients prefer. */
  #named<Request extends DhcpRequest>(request: Request): Request {
    const hostName = this.#options.nameOf?.(request.mac);
    return hostName === undefined ? request : { ...request, hostName, fqdn: undefined };
  }

  #mtuOf(port: number | undefined): number | undefined {
    return port === undefined ? undefined : this.#options.portMtu?.(port);
  }

  #begin(request: DhcpRequest, work: () => Promise<void>): void {
    this.#admission.began();
    void this.#finish(request, work);
  }

  async #finish(request: DhcpRequest, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (thrown) {
      this.tally.drop("unbound", this.#options.now(), request.mac, asError(thrown).message);
    } finally {
      this.#admission.ended();
    }
  }

  #send(request: DhcpRequest, { reply, destination }: Answer): void {
    const bytes = encodeReply(reply, request.sizeLimit);
    // Even the indispensable options are more than the client takes.
    if (bytes === undefined)
      return this.tally.drop("reply-too-long", this.#options.now(), request.mac);
    this.tally.sent[reply.type] += 1;
    this.#options.socket.send(bytes, destination, verbOf(request, reply.type));
  }
}

/** An ACK that gives an address answers a REQUEST, also where the DISCOVER stood for one (rapid commit). */
function verbOf(request: DhcpRequest, reply: DhcpReply["type"]): Verb {
  if (reply === "offer") return "DISCOVER";
  return request.type === "inform" ? "INFORM" : "REQUEST";
}
