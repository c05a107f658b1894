// The server's decisions (RFC 2131 4.3), pure: what a request asks of the ledger, and the reply to what it answered.

import { type Ip, ip as address } from "#core/address/address.ts";
import type { BindMode } from "#core/decide/sender.ts";
import { containsIp } from "#core/address/prefix.ts";
import { bootFileFor } from "./boot.ts";
import type { DhcpRequest } from "./message.ts";
import type { OptionField } from "./option-fields.ts";
import { fieldOf, options } from "./options.ts";
import { BROADCAST_FLAG } from "./packet.ts";
import { createParameters } from "./parameters.ts";
import { type DhcpReply, UNSPECIFIED } from "./reply.ts";
import { type DhcpSettings, FOREVER, type GuestSubnet } from "./settings.ts";
import type { Destination } from "./socket-port.ts";

/** Why a well-formed request is not answered. */
export type Unanswered =
  | "relay"
  | "foreign-subnet"
  | "server-id"
  | "other-server"
  | "wrong-source"
  | "not-authoritative";

/** What a request asks to be done. */
type Action =
  | { readonly kind: "offer"; readonly requested?: Ip }
  /** An offer that is bound at once (RFC 4039). */
  | { readonly kind: "rapid-commit"; readonly requested?: Ip; readonly seconds: number }
  | {
      readonly kind: "bind";
      readonly mode: BindMode;
      readonly ip: Ip;
      readonly seconds: number;
    }
  | { readonly kind: "release"; readonly ip: Ip }
  | { readonly kind: "decline"; readonly ip: Ip }
  /** The guest took another server's offer. */
  | { readonly kind: "abandon" }
  | { readonly kind: "inform" }
  | { readonly kind: "drop"; readonly reason: Unanswered };

export interface Answer {
  readonly reply: DhcpReply;
  readonly destination: Destination;
}

/** `portMtu` is the MTU of the bridge port on which the request arrived. */
export interface Responder {
  actionFor(request: DhcpRequest): Action;
  offered(request: DhcpRequest, ip: Ip, portMtu?: number): Answer;
  bound(request: DhcpRequest, ip: Ip, seconds: number, portMtu?: number): Answer;
  /** The NAK, or undefined where only the one server of a bridge may say so. */
  refused(request: DhcpRequest, reason: string): Answer | undefined;
  informed(request: DhcpRequest & { readonly type: "inform" }, portMtu?: number): Answer;
}

const EVERYBODY = address("255.255.255.255");
/** Renewals are spread by up to this share of the lease, so that guests that booted together drift apart. */
const FUZZ_SHARE = 16;
const MAX_REASON = 200;

/** `random` gives numbers from 0 to 1, 1 excluded. */
export function createResponder(settings: DhcpSettings, random: () => number): Responder {
  const told = (subnet: GuestSubnet, routes = settings.routes) => ({
    ...subnet,
    server: fieldOf(options.serverIdentifier, subnet.serverId),
    parameters: createParameters({ ...settings, ...subnet, routes }),
  });
  // Nearly every reply has the default lease time.
  const usualLease = leaseFields(settings.leaseSeconds, 0);
  const leaseOf = (seconds: number, fuzz: number): readonly OptionField[] =>
    seconds === settings.leaseSeconds && fuzz === 0 ? usualLease : leaseFields(seconds, fuzz);
  const bootOf = ({ bootClient }: DhcpRequest) => ({
    server: settings.bootServer,
    file: bootFileFor(bootClient, settings).name,
  });
  const first = told(settings);
  const others = settings.others.map((subnet) => told(subnet));
  const subnetOf = (ip: Ip) => {
    const found = others.find(({ subnet }) => containsIp(subnet, ip)) ?? first;
    // A router VM must not get the routes that lead through itself.
    const routes = settings.routes.filter(({ router }) => router !== ip);
    return routes.length === settings.routes.length ? found : told(found, routes);
  };
  return {
    actionFor: (request) => actionFor(request, settings),
    offered: (request, ip, portMtu) => {
      const lease = leaseOf(leaseSeconds(request, settings), 0);
      const { server, parameters } = subnetOf(ip);
      const fields = replyFields(request, server, [...lease, ...parameters(request, portMtu)]);
      const reply: DhcpReply = {
        ...headOf(request, fields),
        boot: bootOf(request),
        type: "offer",
        yiaddr: ip,
      };
      return { reply, destination: destinationOf(request, ip) };
    },
    bound: (request, ip, seconds, portMtu) => {
      const renewing = request.type === "request" && request.mode === "renewing";
      const fuzz = renewing ? renewalFuzz(seconds, random) : 0;
      const lease = leaseOf(seconds, fuzz);
      const rapid = request.type === "discover" ? [fieldOf(options.rapidCommit, true)] : [];
      const { server, parameters } = subnetOf(ip);
      const fields = replyFields(request, server, [
        ...lease,
        ...parameters(request, portMtu),
        ...rapid,
      ]);
      const ciaddr = renewing ? request.ciaddr : UNSPECIFIED;
      const reply: DhcpReply = {
        ...headOf(request, fields),
        boot: bootOf(request),
        type: "ack",
        ciaddr,
        yiaddr: ip,
      };
      return { reply, destination: destinationOf(request, ip) };
    },
    refused: (request, reason) => {
      const selecting = request.type === "request" && request.mode === "selecting";
      // A guest believes only the server that it chose.
      const serverId = request.serverId ?? settings.serverId;
      return selecting || settings.authoritative
        ? refusal(request, serverId, reason.slice(0, MAX_REASON))
        : undefined;
    },
    informed: (request, portMtu) => {
      const { ciaddr } = request;
      const { server, parameters } = subnetOf(ciaddr);
      const fields = replyFields(request, server, parameters(request, portMtu));
      return {
        reply: {
          ...headOf(request, fields),
          boot: bootOf(request),
          type: "ack",
          ciaddr,
          yiaddr: UNSPECIFIED,
        },
        destination: destinationOf(request, ciaddr),
      };
    },
  };
}

const isServed = (settings: DhcpSettings, ip: Ip): boolean =>
  [settings, ...settings.others].some(({ subnet }) => containsIp(subnet, ip));

function actionFor(request: DhcpRequest, settings: DhcpSettings): Action {
  const { relay, serverId } = request;
  if (relay !== undefined && !settings.allowRelay) return drop("relay");
  const link = relay?.agent?.link;
  if (link !== undefined && !isServed(settings, link)) return drop("foreign-subnet");
  const ours =
    serverId === undefined ||
    serverId === request.relay?.agent?.serverId ||
    serverId === settings.serverId ||
    settings.others.some((server) => serverId === server.serverId);
  switch (request.type) {
    case "discover":
      // RFC 2131 table 5: a DISCOVER must not name a server.
      return serverId === undefined ? discoverAction(request, settings) : drop("server-id");
    case "request":
      if (!ours) return request.mode === "selecting" ? { kind: "abandon" } : drop("other-server");
      return {
        kind: "bind",
        mode: request.mode,
        ip: request.mode === "renewing" ? request.ciaddr : request.requested,
        seconds: leaseSeconds(request, settings),
      };
    case "decline":
      // RFC 2131 table 5: a DECLINE must name the server; without it anything on the link could be meant.
      return ours && serverId !== undefined
        ? { kind: "decline", ip: request.declined }
        : drop("other-server");
    case "release":
      if (!ours) return drop("other-server");
      return fromOwnAddress(request)
        ? { kind: "release", ip: request.ciaddr }
        : drop("wrong-source");
    case "inform":
      return isServed(settings, request.ciaddr) ? { kind: "inform" } : drop("foreign-subnet");
    default:
      return request satisfies never;
  }
}

function discoverAction(
  request: DhcpRequest & { readonly type: "discover" },
  settings: DhcpSettings,
): Action {
  const requested = request.requested === undefined ? {} : { requested: request.requested };
  return request.rapidCommit && settings.rapidCommit
    ? { kind: "rapid-commit", ...requested, seconds: leaseSeconds(request, settings) }
    : { kind: "offer", ...requested };
}

const drop = (reason: Unanswered): Action => ({ kind: "drop", reason });

/** Nobody may release for another: on the link the guest speaks from the address itself, or has none yet. */
function fromOwnAddress({
  source,
  ciaddr,
  relay,
}: DhcpRequest & { readonly type: "release" }): boolean {
  return relay !== undefined || source === ciaddr || source === UNSPECIFIED;
}

/** How long the request's lease is to be, in seconds. */
function leaseSeconds({ leaseSeconds: requested }: DhcpRequest, settings: DhcpSettings): number {
  if (requested === undefined) return settings.leaseSeconds;
  return Math.min(settings.maxLeaseSeconds, Math.max(settings.minLeaseSeconds, requested));
}

/** Seconds by which a renewal is to come early. */
const renewalFuzz = (seconds: number, random: () => number): number =>
  Math.floor((random() * seconds) / FUZZ_SHARE);

/** T1 and T2 at a half and seven eighths of the lease (RFC 2131 4.4.5). */
const leaseTimes = (seconds: number, fuzz: number) => ({
  renewal: Math.floor(seconds / 2) - fuzz,
  rebinding: Math.floor((seconds * 7) / 8) - fuzz,
});

/** A lease without end has no T1 and T2. */
function leaseFields(seconds: number, fuzz: number): OptionField[] {
  const lease = fieldOf(options.leaseTime, seconds);
  if (seconds === FOREVER) return [lease];
  const { renewal, rebinding } = leaseTimes(seconds, fuzz);
  return [lease, fieldOf(options.renewalTime, renewal), fieldOf(options.rebindingTime, rebinding)];
}

/**
 * The server first, for which a relay may speak (RFC 5107); the client's identifier as it came (RFC 6842) and the relay's
 * information last (RFC 3046 2.1).
 */
function replyFields(
  request: DhcpRequest,
  server: OptionField,
  own: readonly OptionField[],
): OptionField[] {
  const { clientId, relay } = request;
  const override = relay?.agent?.serverId;
  const fields = [
    override === undefined ? server : fieldOf(options.serverIdentifier, override),
    ...own,
  ];
  if (clientId !== undefined) fields.push(fieldOf(options.clientIdentifier, clientId));
  if (relay?.information !== undefined)
    fields.push(fieldOf(options.relayAgentInformation, relay.information));
  return fields;
}

function headOf({ xid, flags, chaddr, relay }: DhcpRequest, fields: readonly OptionField[]) {
  return { xid, flags, chaddr, giaddr: relay?.ip ?? UNSPECIFIED, fields };
}

function refusal(request: DhcpRequest, serverId: Ip, reason: string): Answer {
  const fields = replyFields(request, fieldOf(options.serverIdentifier, serverId), [
    fieldOf(options.message, reason),
  ]);
  const head = headOf(request, fields);
  // RFC 2131 4.1 requires a broadcast. systemd-networkd renews on a socket that is bound to its address, which receives none.
  const isRenewing = request.type === "request" && request.mode === "renewing";
  const copy = isRenewing && request.source === request.ciaddr ? { copyTo: request.ciaddr } : {};
  if (request.relay === undefined)
    return { reply: { ...head, type: "nak" }, destination: { kind: "everyone", ...copy } };
  // The relay is to broadcast it: the client may have no usable address (RFC 2131 4.3.2).
  const reply: DhcpReply = { ...head, type: "nak", flags: request.flags | BROADCAST_FLAG };
  return { reply, destination: { kind: "relay", ip: request.relay.ip } };
}

/** RFC 2131 4.1 for anything but a NAK: relay, own address, broadcast where asked for, else the address given. */
function destinationOf(request: DhcpRequest, given: Ip): Destination {
  if (request.relay !== undefined) return { kind: "relay", ip: request.relay.ip };
  const hasAddress =
    request.type === "inform" || (request.type === "request" && request.mode === "renewing");
  const broadcast = !hasAddress && (request.flags & BROADCAST_FLAG) !== 0;
  return { kind: "guest", ip: broadcast ? EVERYBODY : given };
}
