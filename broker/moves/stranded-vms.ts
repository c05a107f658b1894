// Task: reports each VM that runs here with an address that another node still leases to it.

import type { Ip, Mac } from "#core/address/address.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { ProblemReport } from "#broker/telemetry/health.ts";
import { readAddress, valueIn } from "#cluster/records.ts";
import { MAX_PAGE } from "#cluster/store.ts";
import type { Joined } from "#broker/cluster/joined.ts";
import type { MovePorts } from "./move-ports.ts";

/** An address that follows its VM has come by then. */
const SETTLE: Millis = 2 * SECOND;
/** A VM that keeps sending is looked up again after this time. */
const AGAIN: Millis = 15 * SECOND;
const MAX_REPORTS = 32;

export interface StrandedOptions {
  readonly node: string;
  readonly follows: boolean;
  readonly joined: () => Pick<Joined, "central"> | undefined;
  readonly ports: Pick<MovePorts, "portName" | "isNewcomer">;
  /** Whether the node serves the address, or the MAC has another one here. */
  readonly isServed: (mac: Mac, ip: Ip) => boolean;
  /** Never steps back. */
  readonly now: () => Millis;
}

export interface StrandedVms extends Keeper {
  /** The MAC has sent from an address that this node has not leased to it. */
  note(mac: Mac, ip: Ip): void;
  reports(): readonly ProblemReport[];
}

interface Sender {
  readonly mac: Mac;
  readonly ip: Ip;
  /** Undefined while a look-up is due. */
  askedAt?: Millis | undefined;
  /** The node that leases the address to the MAC, and the VM's name there. */
  lessor?:
    | { readonly node: string; readonly isAlive: boolean; readonly name: string | undefined }
    | undefined;
}

export function watchStrandedVms(options: StrandedOptions): StrandedVms {
  const { node, ports, isServed, now } = options;
  /** By port, so that a VM that invents MACs takes one entry. */
  const senders = new Map<string, Sender>();
  const isOver = (port: string, { mac, ip }: Sender): boolean =>
    ports.portName(mac) !== port || isServed(mac, ip);

  async function lookUp({ store, keys }: Joined["central"], due: readonly Sender[]): Promise<void> {
    const found = await store.get(due.map(({ ip }) => keys.pool(ip)));
    for (const [at, sender] of due.entries()) {
      const record = valueIn(found[at], readAddress);
      const isLeased = record?.state === "leased" && record.mac === sender.mac;
      if (isLeased && record.node !== node && (await ports.isNewcomer(sender.mac))) {
        const [session] = await store.get([keys.sessions(record.node)]);
        sender.lessor = { node: record.node, isAlive: session !== undefined, name: record.name };
      } else sender.lessor = undefined;
      sender.askedAt = now();
    }
  }

  const keeper = createKeeper({
    name: "stranded VMs",
    settle: SETTLE,
    // The control loop reports a failing store, and the keeper tries again.
    trouble: () => undefined,
    async look() {
      for (const [port, sender] of senders) if (isOver(port, sender)) senders.delete(port);
      const due = [...senders.values()].filter(({ askedAt }) => askedAt === undefined);
      const central = options.joined()?.central;
      if (due.length === 0 || central === undefined) return undefined;
      await lookUp(central, due.slice(0, MAX_PAGE));
      return due.length > MAX_PAGE ? SETTLE : undefined;
    },
  });

  function reportOf(port: string, { mac, ip, lessor }: Sender): ProblemReport | readonly [] {
    if (lessor === undefined) return [];
    const { node: old, isAlive, name } = lessor;
    const { cause, first } = causeOf(old, isAlive, options.follows);
    // A name moves the addresses of all the VM's interfaces.
    const facts = { vm: name ?? mac, subject: name ?? ip, port, ip, old, cause, first, node };
    return {
      ...problemOf("follow/stranded", facts),
      ip,
      mac,
      port,
      name,
    };
  }

  return {
    ...keeper,
    note(mac, ip) {
      const port = ports.portName(mac);
      if (port === undefined || isServed(mac, ip)) return;
      const before = senders.get(port);
      if (before !== undefined && !isOver(port, before)) {
        if (now() - (before.askedAt ?? Infinity) < AGAIN) return;
        before.askedAt = undefined;
      }
      // A VM may also send from other addresses. A confirmed one stays.
      if (before?.lessor === undefined || isOver(port, before)) senders.set(port, { mac, ip });
      keeper.touch();
    },
    reports: () =>
      [...senders]
        .flatMap(([port, sender]) => (isOver(port, sender) ? [] : reportOf(port, sender)))
        .slice(0, MAX_REPORTS),
  };
}

/** `first` is what the operator does before a `move`. */
function causeOf(old: string, isAlive: boolean, follows: boolean) {
  if (!isAlive)
    return { cause: "whose broker is silent", first: `start the broker on ${old}; then, ` };
  if (!follows) return { cause: "and follow is off on this node", first: "" };
  return {
    cause:
      "which has not confirmed that the VM's port has just gone: a paused source QEMU keeps its tap, or the VM stopped there over 30 s ago",
    first: `end a paused QEMU on ${old}, and the address follows; otherwise, `,
  };
}
