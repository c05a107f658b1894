// Where things stand in the central store (docs/cluster.md).

import { type Ip, familyBits, parseIp } from "#core/address/address.ts";
import { type Prefix, prefixOf, singlePrefix } from "#core/address/prefix.ts";

/** Lengths that a block may have: that of a node's subnet, and of an address that has moved. */
const LENGTHS = [...Array.from({ length: 23 }, (_, index) => index + 8), 32];

/** Keys under one prefix, `/cocoon-net` unless the store's address names another. */
export class Keys {
  readonly root: string;
  readonly #before: string;

  /** `before`: what the backend puts before every key by itself. */
  constructor(root = "/cocoon-net", before = "") {
    this.root = root;
    this.#before = before;
  }

  /** The key as people find it in the store. */
  readonly shown = (key: string): string => this.#before + key;

  get config(): string {
    return `${this.root}/config`;
  }
  /** Its revision changes with every block that is not of the cluster's usual size. */
  get unusual(): string {
    return `${this.root}/guards/cidrs`;
  }
  /** Of `cocoon-net serve`; behind it the project and the name. */
  get pools(): string {
    return `${this.root}/pools/`;
  }
  /** Compared and changed by all that changes where pools lie, and by ranges and blocks that must not lie there. */
  get poolsGuard(): string {
    return `${this.root}/guards/pools`;
  }
  readonly nodes = (node = ""): string => `${this.root}/nodes/${node}`;
  readonly subnets = (node = ""): string => `${this.root}/subnets/${node}`;
  readonly sessions = (node = ""): string => `${this.root}/sessions/${node}`;
  /** Of the one reclaimer that leads: its revision is the token of whatever it writes. */
  get leader(): string {
    return `${this.root}/leader`;
  }
  /** Whether dead nodes' addresses may come back now. */
  get brake(): string {
    return `${this.root}/guards/reclaim`;
  }
  /** There while an operator has paused reclaim. The role of a node cannot write it. */
  get pause(): string {
    return `${this.root}/operator/reclaim-pause`;
  }
  /** Names the machine that an operator has drained. The role of a node cannot write it. */
  readonly drain = (node: string): string => `${this.root}/operator/drain/${node}`;
  /** There for the first seconds of a cluster, in which running nodes restore their blocks. */
  get recovery(): string {
    return `${this.root}/recovery`;
  }
  /** Written with each step that a broker takes in a move. No command writes it, so none can hide a rollback. */
  get lastMove(): string {
    return `${this.root}/guards/last-move`;
  }
  /** Written with `lastMove`, by this node alone. After a rollback, the steps of other nodes leave it old. */
  readonly lastMoveBy = (node = ""): string => `${this.lastMove}/${node}`;
  /** Written by a node that has seen moves which the store has lost, and by an operator's pause without a cloud. */
  get rollback(): string {
    return `${this.root}/guards/rollback`;
  }
  /** Written by each node when it has compared its addresses with the store after that. */
  readonly rollbackCheck = (node = ""): string => `${this.rollback}/${node}`;
  /** The tombstone of the last epoch of this name that was forgotten, reclaimed or taken over. */
  readonly ended = (node: string): string => `${this.root}/ended/${node}`;
  get allDisputes(): string {
    return `${this.root}/guards/disputes/`;
  }
  /** Written by a broker that holds addresses which the store records for `node`. */
  readonly disputes = (node: string, broker = ""): string => `${this.allDisputes}${node}/${broker}`;
  /** The blocks of a running machine whose name is refused. No node is named `~`, and earlier releases avoid these blocks too. */
  readonly unregistered = (broker = ""): string => this.disputes("~", broker);
  /** A node's own address and networks. The role of a node can write under `guards/`. */
  readonly peers = (node = ""): string => `${this.root}/guards/peers/${node}`;
  /** Outlives a restart or a reboot of the node. No other machine gets the name meanwhile. */
  readonly nameHold = (node: string): string => `${this.root}/guards/names/${node}`;
  /** The VMs whose ports have just gone on the node. */
  readonly departures = (node = ""): string => `${this.root}/guards/departures/${node}`;
  /** A reservation by name that belongs to the cluster. */
  readonly reserved = (name = ""): string => `${this.root}/guards/reserved/${name}`;
  /** A dead node's VM. No reserved name has a slash, and the role of a node can write here. */
  readonly orphans = (ip: Ip | "" = ""): string => this.reserved(`~/${ip}`);
  /** A part of what a replacement needs of the node. */
  readonly setup = (node: string, part: number): string =>
    `${this.root}/guards/setups/${node}/${part}`;
  readonly reclaim = (node = ""): string => `${this.root}/reclaim/${node}`;
  /** There while a machine is at work that takes the node's place. */
  readonly heirs = (node = ""): string => `${this.root}/heirs/${node}`;
  /** A machine without a subnet that waits for a place. */
  readonly standbys = (node = ""): string => `${this.root}/standbys/${node}`;
  /** Written by `store check`, and gone after it. */
  readonly check = (id: string): string => `${this.root}/check/${id}`;
  /** Asks the running nodes to compare the store with their memory. Every release's role for a node can write under `check/`. */
  get question(): string {
    return this.check("question");
  }
  readonly answer = (node: string): string => this.check(`answers/${node}`);
  readonly pool = (ip: Ip | "" = ""): string => `${this.root}/pool/${ip}`;
  /** The address of such a key; undefined for one that names none. */
  readonly addressIn = (key: string): Ip | undefined => parseIp(key.slice(this.pool().length));
  /** Of an address that is on its way to another node. */
  readonly moves = (ip: Ip | "" = ""): string => `${this.root}/moves/${ip}`;
  /** The block of an address that lives on another node than those around it. */
  readonly single = (ip: Ip): string => this.block(singlePrefix(ip));
  /** Of each block in which an IPv4 address may lie, the largest first; the last is that of the address alone. */
  readonly around = (ip: Ip): readonly string[] =>
    LENGTHS.map((length) => this.block(prefixOf(ip, length)));
  /** In the order of their addresses, so that a block's neighbours stand beside it. */
  readonly blocks = (): string => `${this.root}/cidrs/`;
  block({ family, base, length }: Prefix): string {
    const digits = familyBits(family) / 4;
    return `${this.blocks()}${base.toString(16).padStart(digits, "0")}-${length}`;
  }
}

/** The block that a key stands for; undefined for one that we would not have written. */
export function parseBlock(name: string): Prefix | undefined {
  const [, hex = "", length = ""] =
    /^([0-9a-f]{8}|[0-9a-f]{32})-(0|[1-9][0-9]{0,2})$/.exec(name) ?? [];
  if (hex === "") return undefined;
  const family = hex.length === 8 ? 4 : 6;
  const host = BigInt(familyBits(family) - Number(length));
  const base = BigInt(`0x${hex}`);
  if (host < 0n || (base >> host) << host !== base) return undefined;
  return { family, base, length: Number(length) };
}
