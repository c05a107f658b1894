// Nodes of one cluster that are cut off, replaced under their names and left without a store for a while, with all that they and an
// operator are told.

import { join } from "node:path";
import { systemClock } from "#service/system-clock.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { takeSubnet } from "#cluster/join.ts";
import type { Keys } from "#cluster/keys.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import type { Revision, Store } from "#cluster/store.ts";
import { ip } from "#core/address/address.ts";
import { formatPrefix, prefixAddress } from "#core/address/prefix.ts";
import { put, surely } from "#test/kit/central-client.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { type ClusterMember, startMember } from "#test/kit/cluster-member.ts";
import { type Gate, startGate } from "#test/kit/gate.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { type History, note, recorded } from "./store-history.ts";

/** Its change is the last one. */
const END = "/end";

interface Machine {
  readonly gate: Gate;
  readonly member: ClusterMember;
  /** Gives the next three addresses of its block away. */
  give(): void;
  isSynced(): Promise<unknown>;
}

/** `restart` kills it, and starts it again on what it has stored. */
export async function liveCluster(server: {
  readonly address: string;
  restart(): Promise<void>;
}): Promise<{ readonly history: History; readonly keys: Keys }> {
  await using undo = new AsyncDisposableStack();
  const world = new World(server.address, undo.use(await temporaryFolder()).path);
  const { store, keys } = await world.open("operator");
  undo.use(store);
  const watching = watchToEnd(store, (await store.range("/", { limit: 1 })).revision);
  await put(store, keys.config, JSON.stringify(CONFIG));

  const start = async (machine: string, node: string) => {
    const started = await world.start(machine, node);
    undo.use(started.gate);
    undo.use(started.member);
    return started;
  };
  const [one, two, three] = await Promise.all([
    start("one", "a"),
    start("two", "b"),
    start("three", "c"),
  ]);
  for (const machine of [one, two, three]) machine.give();
  await Promise.all([one, two, three].map((machine) => machine.isSynced()));

  // What the first one writes is on its way while another machine takes its place.
  one.gate.hold("there");
  one.give();
  await waitFor(() => one.gate.holds("there"), { what: "a write that is late" });
  await surely(store, { id: "silence", conditions: [], changes: [{ key: keys.sessions("a") }] });
  const four = await start("four", "a");
  four.give();
  one.gate.open();

  // What the second one writes is made, but it is never told so.
  two.gate.hold("back");
  two.give();
  await waitFor(() => two.gate.holds("back"), { what: "an answer that is lost" });
  two.gate.lose();
  three.give();
  await server.restart();
  for (const machine of [two, three, four]) machine.give();
  await Promise.all([two, three, four].map((machine) => machine.isSynced()));
  const isRefused = () => one.member.troubles.some((why) => why.includes("another machine"));
  // Whether it may have written is for the rules to say.
  await waitFor(() => isRefused() || one.member.unsynced() === 0, { what: "the late write's end" });
  for (const { member } of [one, two, three, four]) await member[Symbol.asyncDispose]();
  await put(store, END);
  await watching;
  return { history: world.history, keys };
}

class World {
  readonly history: History = [];
  readonly #address: string;
  readonly #folder: string;

  constructor(address: string, folder: string) {
    this.#address = address;
    this.#folder = folder;
  }

  /** `at`: the gate that leads there. */
  async open(client: string, at?: string): Promise<CentralStore> {
    const { host } = new URL(this.#address);
    const surroundings = { clock: systemClock, trouble: () => undefined };
    const address = this.#address.replace(host, at ?? host);
    const central = await openCentralStore(address, surroundings);
    return { ...central, store: recorded(central.store, client, this.history) };
  }

  async start(machine: string, node: string): Promise<Machine> {
    const { history } = this;
    const gate = await startGate(() => new URL(this.#address).host);
    const open = () => this.open(machine, gate.address);
    const memberFile = join(this.#folder, machine);
    const central = await open();
    await using _store = central.store;
    const newcomer = { node, bootId: "boot", memberFile, subnet: undefined, about: {} };
    const subnet = await takeSubnet(central, newcomer);
    const member = startMember(memberFile, open, {
      node,
      block: formatPrefix(subnet),
      joined: (told) => void note(history, machine, { kind: "joined", node, member: told }),
    });
    await member.member(1);
    let next = 2;
    return {
      gate,
      member,
      give() {
        for (const end = next + 3; next < end; next++) {
          const address = prefixAddress(subnet).replace(/\d+$/, `${next}`);
          note(history, machine, { kind: "gave", ip: ip(address) });
          member.lease(address);
        }
      },
      isSynced: () => waitFor(() => member.unsynced() === 0, { what: `the leases of ${machine}` }),
    };
  }
}

async function watchToEnd(store: Store, from: Revision): Promise<void> {
  const stop = new AbortController();
  for await (const one of store.watch("/", from, stop.signal))
    if ("restart" in one || one.changes.some(({ key }) => key === END)) stop.abort();
}
