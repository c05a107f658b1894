// Addresses inside the network namespaces of processes. Anybody may make such a namespace, and as large as he likes: what is read
// of each, and of all, has a limit, and what lies beyond it is unknown, never absent.

import { readdir, readlink } from "node:fs/promises";
import type { Ip } from "#core/address/address.ts";
import { listFirst } from "#core/first-few.ts";
import type { NamespaceSighting } from "#core/ports.ts";
import { type Millis, SECOND } from "#core/time.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import { type AddressAnswer, type AddressLimits, addressesIn } from "./address-question.ts";
import { numberNamespace } from "./namespace-id.ts";
import { type Peers, openPeers } from "./peers.ts";
import { GONE_OR_CLOSED, undefinedIf } from "./vanished.ts";

/** Of one namespace: more than seven hundred addresses. */
const LIMITS: AddressLimits = { bytes: 65_536, time: SECOND };
/** Of all that are not behind our bridge: with these spent, of the others only that they are there is known. */
const ALL_BYTES = 64 * LIMITS.bytes;
const ALL_TIME: Millis = 10 * SECOND;
/** Processes, then namespaces, that are looked at at one time: as many as Node has threads for files. */
const SIDE_BY_SIDE = 4;
/** Namespaces that the warning names. */
const SHOWN = 8;

export interface Namespaces extends Pick<Peers, "leadInto"> {
  /**
   * Own addresses of every network namespace but ours that a process lives in. Processes may end while we look. Rejects with
   * the signal's reason once it has aborted.
   */
  addresses(): Promise<readonly NamespaceSighting[]>;
  /** Whether the namespace with that inode had more than the last reading took, or may have been passed over. */
  isUnknown(inode: string): boolean;
}

export interface NamespacesOptions {
  readonly netlink: Netlink;
  readonly bridge: string;
  /** Ends a reading that is under way. */
  readonly signal?: AbortSignal | undefined;
  /** Told after each reading what was not read, in words; undefined when all was. */
  readonly unread: (message: string | undefined) => void;
}

export function openNamespaces(options: NamespacesOptions): Namespaces {
  const { netlink, bridge, signal, unread } = options;
  const peers = openPeers(netlink, bridge);
  const ports: NamespacePorts = {
    plugInto: (path) => peers.plugInto(path),
    async addressesIn(path) {
      const number = await numberNamespace(path);
      return number === undefined ? undefined : addressesIn(number, LIMITS);
    },
  };
  let last: Reading = { seen: [], unread: new Map(), passedOver: 0 };
  return {
    leadInto: (path) => peers.leadInto(path),
    async addresses() {
      peers.renew();
      last = await readNamespaces(ports, signal);
      unread(describeUnread(last));
      return last.seen;
    },
    isUnknown: (inode) => last.passedOver > 0 || last.unread.has(inode),
  };
}

export interface NamespacePorts extends Pick<Peers, "plugInto"> {
  /** `undefined` when the namespace is gone. */
  addressesIn(path: string): Promise<AddressAnswer | undefined>;
}

export interface Reading {
  readonly seen: readonly NamespaceSighting[];
  /** Inodes of the namespaces that were not read to their end, each with a process that lives there. */
  readonly unread: ReadonlyMap<string, string>;
  /** Processes that were not asked for their namespace. */
  readonly passedOver: number;
}

export async function readNamespaces(
  ports: NamespacePorts,
  signal?: AbortSignal,
): Promise<Reading> {
  const end = performance.now() + ALL_TIME;
  const own = await readlink("/proc/self/ns/net");
  const namespaces = new Map<string, string[]>();
  const seen: NamespaceSighting[] = [];
  const unread = new Map<string, string>();
  let passedOver = 0;
  let bytes = 0;
  const processes = (await readdir("/proc")).filter((name) => /^[0-9]+$/.test(name));
  await sideBySide(processes, async (process) => {
    signal?.throwIfAborted();
    if (performance.now() > end) return void passedOver++;
    const namespace = await undefinedIf(GONE_OR_CLOSED, readlink(`/proc/${process}/ns/net`));
    if (namespace === undefined || namespace === own) return;
    const others = namespaces.get(namespace);
    if (others === undefined) namespaces.set(namespace, [process]);
    else others.push(process);
  });
  await sideBySide([...namespaces], async ([namespace, inhabitants]) => {
    for (const process of inhabitants) {
      signal?.throwIfAborted();
      const path = `/proc/${process}/ns/net`;
      const plugged = await ports.plugInto(path);
      const spent = bytes >= ALL_BYTES || performance.now() > end;
      const found = spent && plugged === false ? UNREAD : await ports.addressesIn(path);
      // The process ended meanwhile; another one may live in the namespace.
      if (found === undefined) continue;
      if (plugged === false) bytes += found.bytes;
      const inode = /[0-9]+/.exec(namespace)?.[0] ?? "";
      if (!found.whole) unread.set(inode, process);
      const where = plugged === false ? { offBridge: inode } : {};
      for (const ip of found.ips) if (isOrdinary(ip)) seen.push({ ip, namespace, ...where });
      return;
    }
  });
  return { seen, unread, passedOver };
}

async function sideBySide<Item>(
  items: readonly Item[],
  look: (item: Item) => Promise<void>,
): Promise<void> {
  const rest = items.values();
  const lane = async () => {
    for (const item of rest) await look(item);
  };
  await Promise.all(Array.from({ length: SIDE_BY_SIDE }, lane));
}

const UNREAD: AddressAnswer = { ips: new Set(), whole: false, bytes: 0 };

function describeUnread({ unread, passedOver }: Reading): string | undefined {
  if (unread.size === 0 && passedOver === 0) return undefined;
  const named = [...unread].map(([inode, process]) => `${inode} (process ${process})`);
  const gaps = [
    ...(unread.size > 0
      ? [`network namespaces have more addresses than are read: ${listFirst(named, SHOWN)}`]
      : []),
    ...(passedOver > 0 ? [`${passedOver} processes were skipped`] : []),
  ];
  return `the scan for addresses in use was incomplete: ${gaps.join("; ")}. The affected containers keep their leases. To inspect one: nsenter --net=/proc/<process>/ns/net ip address`;
}

/** Not loopback, link-local or multicast: those say nothing about who holds what. */
export const isOrdinary = (ip: Ip): boolean =>
  !/^(127\.|169\.254\.|2(2[4-9]|3[0-9])\.|fe[89ab]|ff)/.test(ip) &&
  ip !== "::1" &&
  ip !== "0.0.0.0";
