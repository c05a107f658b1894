// What each platform can do. A new cloud needs a row here and a folder in provision/, which provision/clouds.ts loads.

export interface Capabilities {
  /** What a growing node takes: more blocks of the cluster, or more addresses on its interfaces. */
  readonly growth: "blocks" | "interfaces" | "none";
  /** Whether the cloud can route a single address to another node. */
  readonly movesAddresses: boolean;
  /** Whether the cloud's guest agent adds local routes for the node's addresses. */
  readonly guestAgent: boolean;
  /** Whether the cloud routes single addresses to secondary NICs, and not the whole subnet to the node. */
  readonly secondaryNics: boolean;
  /** Whether a security group filters the traffic between nodes. */
  readonly securityGroups: boolean;
  /** The most addresses that `init` obtains for a node, whatever the size of its subnet. */
  readonly maxAddresses: number;
  /** The length of the IPv6 prefix that is routed to a node. 0: the operator chooses. Undefined: there is none. */
  readonly routedIpv6Length: number | undefined;
  /** Addresses of the metadata server, which hands out the node's credentials. */
  readonly metadataServer: readonly string[];
}

const CLOUDS = {
  gke: {
    growth: "blocks",
    movesAddresses: true,
    guestAgent: true,
    secondaryNics: false,
    securityGroups: false,
    maxAddresses: Infinity,
    routedIpv6Length: 96,
    metadataServer: ["169.254.169.254", "169.254.169.252", "fd20:ce::254"],
  },
  volcengine: {
    growth: "interfaces",
    movesAddresses: false,
    guestAgent: false,
    secondaryNics: true,
    securityGroups: true,
    maxAddresses: 140,
    routedIpv6Length: undefined,
    metadataServer: ["100.96.0.96"],
  },
} as const satisfies Record<string, Capabilities>;

const NO_CLOUD: Capabilities = {
  growth: "none",
  movesAddresses: false,
  guestAgent: false,
  secondaryNics: false,
  securityGroups: false,
  maxAddresses: Infinity,
  routedIpv6Length: 0,
  metadataServer: [],
};

export type CloudPlatform = keyof typeof CLOUDS;
export type Platform = CloudPlatform | "local";

export const isCloud = (name: string | undefined): name is CloudPlatform =>
  name !== undefined && Object.hasOwn(CLOUDS, name);

export const CLOUD_PLATFORMS: readonly CloudPlatform[] = Object.keys(CLOUDS).filter(isCloud);
export const PLATFORMS: readonly Platform[] = [...CLOUD_PLATFORMS, "local"];

/** A name that this release does not know, as in a newer node's record, has no capability. */
export const capabilitiesOf = (name: string | undefined): Capabilities =>
  isCloud(name) ? CLOUDS[name] : NO_CLOUD;
