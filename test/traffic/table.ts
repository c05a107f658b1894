// The ends, ways and settings of the traffic test. hosts.ts and events.ts hold the other two dimensions.
// To add a path: add an end or a way here, and state its result in model.ts.

import { NODE_IP, ROUTER_IP } from "#test/kit/node.ts";

export const BRIDGE = "cni0";
export const SUBNET = "10.88.0.0/24";
export const GATEWAY = "10.88.0.1";
/** In the subnet, and outside the pool. */
export const FLOATING_IP = "10.88.0.150";
/** The node's address in a VPN. */
export const VPN_IP = "100.64.0.2";
/** Every end listens on both ports. The settings and hosts that close the node leave the second one open. */
export const PORT = 7000;
export const OPEN_PORT = 7001;

export type End = {
  readonly name: string;
  readonly kind: "tap" | "veth" | "pod" | "node" | "outside";
  readonly address: string;
  /** Replaces the two usual ports. */
  readonly ports?: readonly number[];
  /** The VM's address is reserved, and it has no DHCP client. */
  readonly isStatic?: true;
  /** The VM has a record, and may share the floating address. */
  readonly record?: "floating" | "own";
  /** A floating address, a second interface's, one of a source prefix, or one that `dhcp.routes` routes through the VM. */
  readonly further?: {
    readonly kind: "floating" | "interface" | "prefix" | "routed";
    readonly address: string;
  };
  /** The other ends only answer. */
  readonly sends?: true;
};

export const TAP: End = {
  name: "tap VM",
  kind: "tap",
  address: "10.88.0.11",
  record: "floating",
  further: { kind: "prefix", address: "10.77.0.1" },
  sends: true,
};
/** Its tap keeps the kernel's default MTU, as after `ip tuntap add`. */
export const PLAIN_TAP: End = {
  name: "plain tap VM",
  kind: "tap",
  address: "10.88.0.12",
  isStatic: true,
};
export const VETH: End = {
  name: "veth VM",
  kind: "veth",
  address: "10.88.0.13",
  record: "floating",
  further: { kind: "floating", address: FLOATING_IP },
  sends: true,
};
export const OTHER_VETH: End = {
  name: "other veth VM",
  kind: "veth",
  address: "10.88.0.14",
  record: "own",
  further: { kind: "interface", address: "10.88.0.17" },
};
export const ROUTER_VM: End = {
  name: "router VM",
  kind: "tap",
  address: "10.88.0.18",
  isStatic: true,
  further: { kind: "routed", address: "10.78.0.1" },
};
export const POD: End = { name: "pod", kind: "pod", address: "10.88.0.15", sends: true };
const OTHER_POD: End = { name: "other pod", kind: "pod", address: "10.88.0.16" };
export const NODE: End = { name: "node", kind: "node", address: NODE_IP, sends: true };
export const NODE_AS_GATEWAY: End = { name: "gateway", kind: "node", address: GATEWAY };
/** The uplink's router. Like a VPC, it routes the pool to the node. */
export const ROUTER: End = { name: "router", kind: "outside", address: ROUTER_IP, sends: true };
/** A host behind the default route. */
export const REMOTE: End = { name: "remote", kind: "outside", address: "203.0.113.9", sends: true };
/** A stand-in for the cloud's metadata server. It runs on the router. */
export const METADATA: End = {
  name: "metadata server",
  kind: "outside",
  address: "198.18.0.254",
  ports: [PORT, 53, 123],
};

export const GUESTS = [TAP, PLAIN_TAP, VETH, OTHER_VETH, ROUTER_VM, POD, OTHER_POD];
export const ENDS = [...GUESTS, NODE, NODE_AS_GATEWAY, ROUTER, REMOTE, METADATA];

export const isVm = ({ kind }: End): boolean => kind === "tap" || kind === "veth";
export const isGuest = (end: End): boolean => GUESTS.includes(end);
/** The network of an outside host, or the one behind a VM. */
export const rangeOf = (end: { readonly address: string } | undefined): string =>
  end?.address.replace(/\d+$/, "0/24") ?? "";
export const serviceOf = (end: End): string => `10.96.0.${ENDS.indexOf(end) + 10}`;
export const forwardedPortOf = (end: End): number => 8000 + ENDS.indexOf(end);
/** An address of the subnet that the VM configures without a lease. */
export const unleasedOf = (end: End): string => `10.88.0.${ENDS.indexOf(end) + 200}`;

export const PROTOCOLS = ["tcp", "udp"] as const;
type Protocol = (typeof PROTOCOLS)[number];
type Destination = { readonly address: string; readonly port: number; readonly source?: string };
type Way = {
  readonly joins: (from: End, to: End, protocol: Protocol) => boolean;
  readonly destination: (from: End, to: End) => Destination;
};

/** A Service and a forwarded port also lead back to the sender. */
const WAYS = {
  direct: {
    joins: (from, to) => from !== to && (isGuest(from) || isGuest(to)),
    destination: (_, to) => ({ address: to.address, port: PORT }),
  },
  // An answer by UDP would come from the VM's first address.
  "further address": {
    joins: (from, to, protocol) =>
      protocol === "tcp" &&
      from !== to &&
      to.further !== undefined &&
      // Only DHCP clients have that route.
      (to.further.kind !== "routed" || isVm(from)),
    destination: (_, to) => ({ address: to.further?.address ?? "", port: PORT }),
  },
  "source prefix": {
    joins: (from, to) => from.further?.kind === "prefix" && from !== to && isVm(to),
    destination: (from, to) => ({
      address: to.address,
      port: PORT,
      source: from.further?.address ?? "",
    }),
  },
  "open port": {
    joins: (from, to) => isGuest(from) && to.kind === "node",
    destination: (_, to) => ({ address: to.address, port: OPEN_PORT }),
  },
  Service: {
    joins: (from, to) =>
      isGuest(to) ? from.kind !== "outside" : isGuest(from) && [NODE, REMOTE].includes(to),
    destination: (_, to) => ({ address: serviceOf(to), port: 80 }),
  },
  "forwarded port": {
    joins: (_, to) => isGuest(to),
    destination: (_, to) => ({ address: NODE_IP, port: forwardedPortOf(to) }),
  },
  DNS: {
    joins: (from, to) => isGuest(from) && to === METADATA,
    destination: (_, to) => ({ address: to.address, port: 53 }),
  },
  NTP: {
    joins: (from, to, protocol) => protocol === "udp" && isGuest(from) && to === METADATA,
    destination: (_, to) => ({ address: to.address, port: 123 }),
  },
  broadcast: {
    joins: (from, to, protocol) => protocol === "udp" && from !== to && isVm(from) && isVm(to),
    destination: () => ({ address: "10.88.0.255", port: PORT }),
  },
  "unleased source": {
    joins: (from, to) => isVm(from) && to === ROUTER,
    destination: (from, to) => ({ address: to.address, port: PORT, source: unleasedOf(from) }),
  },
} satisfies Record<string, Way>;

export type Path = Destination & {
  readonly from: End;
  readonly to: End;
  readonly way: keyof typeof WAYS;
  readonly protocol: Protocol;
  /** In IPv6, ipv6.ts translates the addresses, and a broadcast is a multicast to all nodes. */
  readonly family: 4 | 6;
};

export const PATHS: readonly Path[] = ENDS.filter(({ sends }) => sends).flatMap((from) =>
  ENDS.flatMap((to) =>
    (Object.entries(WAYS) as [Path["way"], Way][]).flatMap(([way, { joins, destination }]) =>
      PROTOCOLS.filter((protocol) => joins(from, to, protocol)).map((protocol) => ({
        ...destination(from, to),
        from,
        to,
        way,
        protocol,
        family: 4 as const,
      })),
    ),
  ),
);

/** `dhcp.routes` has no IPv6 form. */
export const DUAL_STACK_PATHS: readonly Path[] = [
  ...PATHS,
  ...PATHS.filter(({ way, to }) => way !== "further address" || to.further?.kind !== "routed").map(
    (path) => ({ ...path, family: 6 as const }),
  ),
];

export type Settings = {
  readonly name: string;
  readonly isolation?: false | "strict";
  readonly macCheck?: false;
  readonly dropNodeAccess?: true;
  readonly dropInternalAccess?: true;
  readonly blockMetadata?: true;
  readonly dropTo?: End;
  readonly noMasqueradeTo?: End;
  /** The VMs get {@link POLICY} by default, and the plain tap VM gets `closed`. Not on a host that lacks a part of nftables. */
  readonly policies?: true;
};

export const SETTINGS: readonly Settings[] = [
  { name: "the defaults" },
  { name: "guest-isolation off", isolation: false },
  { name: "guest-isolation strict", isolation: "strict" },
  { name: "guest-mac-check off", macCheck: false },
  { name: "drop-node-access", dropNodeAccess: true },
  { name: "the metadata block", blockMetadata: true },
  { name: "drop-cidr", dropTo: REMOTE },
  { name: "drop-internal-access", dropInternalAccess: true },
  { name: "no-masquerade-cidr", noMasqueradeTo: ROUTER },
  { name: "policies", policies: true },
];

/** The guests, the gateway and the networks behind VMs in both directions, one outside host in each, and DNS at the metadata server. */
export const POLICY = {
  out: [SUBNET, "10.77.0.0/16", REMOTE.address, `${METADATA.address} udp/53`],
  in: [SUBNET, "10.77.0.0/16", ROUTER.address],
};
