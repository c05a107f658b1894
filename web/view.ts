// What the server sends to the page. Times are milliseconds since 1970.

/** The character that stands for an address of each kind in a map. Upper case marks a search match. */
export const CELLS = {
  pod: "p",
  vm: "v",
  /** A pod or VM that a problem names, and a VM that does not run. */
  broken: "b",
  stopped: "s",
  unknown: "u",
  reserved: "r",
  cooling: "c",
  quarantined: "q",
  free: "f",
  outside: "o",
} as const;
export type Kind = keyof typeof CELLS;

export const MAX_ROWS = 2_000;
export const ROWS_STEP = 50;

export interface Query {
  readonly find: string;
  /** Absent: now. */
  readonly at?: number | undefined;
  /** The selected address. */
  readonly ip: string;
  /** The selected node of a cluster. */
  readonly node: string;
  /** The open pool of a cluster's page. */
  readonly pool?: string;
  readonly rows: number;
}

export interface Holder {
  readonly ip: string;
  readonly ipv6?: string | undefined;
  readonly kind: Kind;
  readonly name: string;
  /** Chosen by the guest, so not trusted. */
  readonly hostname?: string | undefined;
  readonly mac?: string | undefined;
  /** The bridge port; in a cluster, the node. */
  readonly place?: string | undefined;
  /** Running, off or gone. */
  readonly vmState?: string | undefined;
  /** The VM's network policy, on a node that has any. */
  readonly policy?: string | undefined;
  /** What is wrong with the holder. */
  readonly problem?: string | undefined;
  readonly since?: number | undefined;
  readonly ended?: number | undefined;
}

export interface PageProblem {
  readonly severity: string;
  readonly what: string;
  readonly why: string;
  readonly next: string;
  /** The pod or VM that the problem is about, if it has an address. */
  readonly holder?: Pick<Holder, "ip" | "name"> | undefined;
}

export interface BlockMap {
  readonly cidr: string;
  /** The first address as a number. */
  readonly first: number;
  readonly cells: string;
}

export interface Usage {
  readonly name: string;
  readonly kind: "node" | "pool" | "cluster";
  readonly status: string;
  readonly blocks: readonly string[];
  readonly percent: number;
  readonly used: string;
  /** How many parents a pool has. */
  readonly depth: number;
  /** Absent when the row needs no attention. */
  readonly severity?: "problem" | "warning" | undefined;
  /** When a node without a session last wrote to the store. */
  readonly silentSince?: number | undefined;
}

export interface ClaimRow {
  readonly project: string;
  readonly namespace: string;
  readonly name: string;
  readonly block: string;
  readonly state: string;
}

export interface Listing<Row> {
  readonly rows: readonly Row[];
  readonly total: number;
}

export interface Addresses extends Listing<Holder> {
  readonly maps: readonly BlockMap[];
  readonly counts: Partial<Record<Kind, number>>;
  readonly selected?: Holder | undefined;
}

export interface View {
  readonly title: string;
  readonly now: number;
  readonly summary: string;
  /** How to enlarge the pool, while it is forecast to run out. */
  readonly enlarge?: string | undefined;
  readonly problems: readonly PageProblem[];
  /** What this view cannot show, and why. */
  readonly notes: readonly string[];
  readonly addresses?: Addresses | undefined;
  /** Past holders of the selected address or the searched name, newest first. */
  readonly earlier?: readonly Holder[];
  readonly cluster?: {
    readonly nodes: readonly Usage[];
    readonly pools: Listing<Usage>;
    /** Of the open pool. */
    readonly claims?: Listing<ClaimRow> | undefined;
  };
}

/** The holder's state where it is not well, and otherwise its kind. */
export function shownKind({ kind, problem, vmState = "running" }: Holder): Kind {
  if (problem !== undefined) return "broken";
  return vmState === "running" ? kind : "stopped";
}

/** NaN for an IPv6 address. */
export const ipv4Number = (ip: string): number =>
  ip.split(".").reduce((sum, octet) => sum * 256 + Number(octet), 0);

export const ipv4Text = (value: number): string =>
  [24, 16, 8, 0].map((shift) => (value >>> shift) & 255).join(".");
