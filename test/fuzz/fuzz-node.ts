// A node to be attacked: the built broker with default settings in a namespace, and holders of addresses.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { BrokerProcess } from "#test/kit/broker-process.ts";
import { leasesOf } from "#test/kit/contradictions.ts";
import { addressOf, callPlugin, succeeded } from "#test/kit/plugin-call.ts";
import type { NetworkNamespace } from "#test/kit/namespaces.ts";
import { type Running } from "#test/kit/process.ts";
import { type ServingNode, startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";

export const GATEWAY = "10.207.0.1";
const SUBNET = "10.207.0.0/16";
const HOLDERS = 4;

export interface FuzzNode extends AsyncDisposable {
  readonly broker: BrokerProcess;
  readonly pod: NetworkNamespace;
  /** Starts a script of this folder in the node's namespace. */
  run(script: string, ...parameters: readonly string[]): Running;
  /** Resident memory of the broker, in KiB. */
  memory(): number;
  /** Every lease of a holder, as text to compare. */
  held(): Promise<readonly string[]>;
}

export async function startFuzzNode(): Promise<FuzzNode> {
  await using undo = new AsyncDisposableStack();
  const node = undo.use(await startNode({ subnet: SUBNET }));
  const { broker, uplink } = node;
  for (let number = 0; number < HOLDERS; number += 1) await placeHolder(node, number);
  const cleanUp = undo.move();
  return {
    broker,
    pod: uplink,
    run: (script, ...parameters) =>
      node.namespace.spawn([process.execPath, join(import.meta.dirname, script), ...parameters]),
    memory: () => memoryOf(broker.pid()),
    held: () => heldBy(broker),
    [Symbol.asyncDispose]: () => cleanUp.disposeAsync(),
  };
}

/** A container that stays: its address is on its link, so that whoever looks for it finds it alive. */
async function placeHolder(node: ServingNode, number: number): Promise<void> {
  const { namespace } = await node.plugGuest("holder", `02:cf:00:00:fe:0${number}`);
  const call = { verb: "ADD", id: `holder-${number}` } as const;
  const ip = addressOf(await callPlugin(node.broker, namespace.path, call));
  await namespace.exec(["ip", "addr", "add", `${ip}/16`, "dev", "eth0"]);
}

async function heldBy(broker: BrokerProcess): Promise<readonly string[]> {
  const leases = await leasesOf(broker);
  return leases
    .filter(({ owner }) => owner.includes("holder-"))
    .map(({ ip, state, owner, sequence, routed }) => [ip, state, owner, sequence, routed].join(" "))
    .toSorted();
}

function memoryOf(pid: number): number {
  const line = /VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, "utf8"));
  if (line?.[1] === undefined) throw new Error(`process ${pid} does not tell its memory`);
  return Number(line[1]);
}

export interface GoodGuests {
  /** Leaves the broker alone, or goes on. */
  pause(paused: boolean): void;
  end(): Promise<GuestsTold>;
}

export interface GuestsTold {
  readonly exchanges: number;
  readonly failed: number;
  readonly repeated: number;
  readonly failures: readonly string[];
}

export async function startGoodGuests(node: FuzzNode): Promise<GoodGuests> {
  const guests = node.run("good-guest.ts", GATEWAY);
  await waitFor(() => guests.stdout().includes("ready"), { what: "the guests" });
  return {
    pause: (paused) => guests.write(paused ? "pause\n" : "go on\n"),
    async end() {
      guests.write("end\n");
      const { stdout, stderr } = await guests.exited;
      const last = stdout.trim().split("\n").at(-1) ?? "";
      if (!last.startsWith("{")) throw new Error(`the guests ended early: ${stderr}`);
      return JSON.parse(last) as GuestsTold;
    },
  };
}

/** ADD, CHECK, DEL of one container by the plugin; gives the address that it had. */
export async function wholePod(node: FuzzNode, number: number): Promise<string> {
  const id = `good-${number}`;
  const call = (verb: "ADD" | "CHECK" | "DEL", conf = {}) =>
    callPlugin(node.broker, node.pod.path, { verb, id, conf });
  const ip = addressOf(await call("ADD"));
  const prevResult = { cniVersion: "1.1.0", ips: [{ address: `${ip}/16` }] };
  succeeded(await call("CHECK", { prevResult }));
  succeeded(await call("DEL"));
  return ip;
}
