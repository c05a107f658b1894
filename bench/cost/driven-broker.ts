// A built broker under the probe. Each method returns when the broker has finished everything that it can do at the virtual time.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Duplex } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { buildSync } from "esbuild";
import type { Node } from "#test/kit/node.ts";
import { CHANNEL, ORDERS, ORDER_BYTES, type ProbeSettings } from "./orders.ts";
import { processTree, sleepingThreads, threadsOf } from "./rest.ts";
import type { Origin } from "./virtual-clock.ts";

/** Valgrind on a busy machine needs minutes for a start. */
const REST_LIMIT_MS = 900_000;
const LONGEST_NAP_MS = 100;
/** The launcher's flags, and no dependence on chance or on other threads. */
const NODE_FLAGS = [
  "--min-semi-space-size=1",
  "--max-semi-space-size=4",
  "--v8-pool-size=1",
  "--predictable",
  "--random-seed=1",
];

/** How the broker is observed. */
export interface Instrument {
  /** A command that runs the broker. */
  readonly under: readonly string[];
  /** Whether that command stays as the broker's parent. */
  readonly isParent: boolean;
  readonly nodeFlags: readonly string[];
  readonly coverage?: string;
}

export class DrivenBroker implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #ended: Promise<unknown>;
  readonly #channel: Duplex;
  readonly #log: string;
  readonly #processes: number;
  readonly #origin: Origin;
  #pid = 0;
  #now = 0;

  static async start(
    node: Node,
    dist: string,
    origin: Origin,
    instrument: Instrument = { under: [], isParent: false, nodeFlags: [] },
  ): Promise<DrivenBroker> {
    await using undo = new AsyncDisposableStack();
    const broker = undo.use(new DrivenBroker(node, dist, origin, instrument));
    await broker.rest();
    undo.move();
    return broker;
  }

  private constructor(node: Node, dist: string, origin: Origin, instrument: Instrument) {
    const { under, isParent, nodeFlags, coverage } = instrument;
    // Node would load its TypeScript stripper into the broker.
    const probe = join(node.folder, "probe.cjs");
    const entryPoints = [join(import.meta.dirname, "probe.ts")];
    buildSync({ entryPoints, outfile: probe, bundle: true, platform: "node" });
    const settings: ProbeSettings = { origin, ...(coverage === undefined ? {} : { coverage }) };
    const env = {
      ...node.env,
      PATH: "/usr/sbin:/usr/bin:/sbin:/bin",
      UV_THREADPOOL_SIZE: "1",
      COCOON_NET_COCOON_SOCKET: join(node.folder, "cocoond.sock"),
      COST_PROBE: JSON.stringify(settings),
    };
    const flags = [...NODE_FLAGS, ...nodeFlags, "--require", probe];
    const daemon = [process.execPath, ...flags, join(dist, "cocoon-net.mjs"), "daemon"];
    this.#log = join(node.folder, "log");
    const log = openSync(this.#log, "a");
    this.#child = spawn("ip", ["netns", "exec", node.namespace.name, ...under, ...daemon], {
      env,
      cwd: node.folder,
      stdio: ["ignore", log, log, "pipe"],
    });
    closeSync(log);
    const channel = this.#child.stdio[CHANNEL];
    if (!(channel instanceof Duplex)) throw new Error("the broker has no channel");
    this.#channel = channel;
    this.#ended = once(this.#child, "exit");
    this.#processes = isParent ? 2 : 1;
    this.#origin = origin;
  }

  /** The origin for a broker that starts now. */
  get clocks(): Origin {
    return { wall: this.#origin.wall + this.#now, boot: this.#origin.boot + this.#now };
  }

  get threads(): readonly string[] {
    return threadsOf(this.#pid);
  }

  /** Waits until no thread has work, and every program that the broker started has ended. */
  async rest(): Promise<void> {
    const deadline = performance.now() + REST_LIMIT_MS;
    let before: string | undefined;
    for (let nap = 1; performance.now() < deadline && this.#isRunning();) {
      const tree = processTree(this.#child.pid ?? 0);
      const seen = tree.length === this.#processes ? sleepingThreads(tree) : undefined;
      if (seen !== undefined && seen === before) return void (this.#pid = tree.at(-1) ?? 0);
      before = seen;
      if (seen === undefined) await delay((nap = Math.min(nap * 1.5, LONGEST_NAP_MS)));
    }
    throw this.failure("the broker ended, or does not come to rest");
  }

  async advance(milliseconds: number): Promise<void> {
    this.#now += milliseconds;
    while ((await this.#order(this.#now)) !== 0) await this.rest();
    await this.rest();
  }

  async mark(): Promise<void> {
    await this.#order(ORDERS.mark);
    await this.rest();
  }

  /** Blocks the broker during `action`. It then finds all of the action's effects at once, however slow the action was. */
  async whileBlocked<Result>(action: () => Result | Promise<Result>): Promise<Result> {
    await this.#order(ORDERS.hold);
    const result = await action();
    await this.#exchange(ORDERS.resume);
    await this.rest();
    return result;
  }

  failure(what: string): Error {
    return new Error(`${what}. Its log ends:\n${readFileSync(this.#log, "utf8").slice(-2_000)}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A parent writes its last output when the broker has ended.
    if (this.#isRunning() && this.#pid !== 0) process.kill(this.#pid, "SIGKILL");
    else this.#child.kill("SIGKILL");
    await this.#ended;
  }

  #isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  #order(order: number): Promise<number> {
    process.kill(this.#pid, "SIGUSR2");
    return this.#exchange(order);
  }

  async #exchange(order: number): Promise<number> {
    const word = Buffer.alloc(ORDER_BYTES);
    word.writeDoubleLE(order);
    this.#channel.write(word);
    const signal = AbortSignal.timeout(REST_LIMIT_MS);
    const [answer] = await Promise.race([
      once(this.#channel, "data", { signal }),
      this.#ended.then(() => []),
    ]);
    if (!Buffer.isBuffer(answer)) throw this.failure("the broker ended");
    return answer.readDoubleLE();
  }
}
