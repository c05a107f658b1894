// A machine of the cluster: an instance of the cloud with a broker on it, which dies, stands still, starts again, or is made anew.

import { randomUUID } from "node:crypto";
import { cp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { HOUR, SECOND } from "#core/time.ts";
import { type PoolFile, readPoolFile } from "#state/pool-file.ts";
import type { CloudNode } from "#test/cloud-e2e/cloud-node.ts";
import { type BrokerProcess, DIST, startBroker } from "#test/kit/broker-process.ts";
import type { NetworkNamespace } from "#test/kit/namespaces.ts";
import type { Output, Running } from "#test/kit/process.ts";

const DAY = 24 * HOUR;
const MOVED_CLOCK = new URL("../../kit/moved-clock.ts", import.meta.url).pathname;
/** What the nodes run: as it was built, or with a bug in it. */
const PROGRAM = process.env["TORTURE_PROGRAM"] ?? `${DIST}/cocoon-net.mjs`;

/** How a node gets its addresses: as one block, block by block (docs/cluster.md), or so that each can move (docs/cluster.md). */
export const SUPPLIES = {
  whole: ["--pool-size", "20"],
  growing: ["--pool-size", "auto"],
  movable: ["--movable", "--pool-size", "20"],
} as const;
export type Supply = keyof typeof SUPPLIES;

export interface MachineSetting {
  readonly cloudNode: CloudNode;
  /** Where its uplink ends. */
  readonly site: NetworkNamespace;
  readonly index: number;
}

export class Machine implements AsyncDisposable {
  readonly index: number;
  readonly bridge: string;
  readonly #node: CloudNode;
  readonly #site: NetworkNamespace;
  #broker: BrokerProcess | undefined;
  /** Of earlier lives. */
  #logs = "";
  /** Seconds by which its clock was set off. */
  #off = 0;
  /** The same for the time since its boot. */
  #bootTime = 0;

  constructor({ cloudNode, site, index }: MachineSetting) {
    this.#node = cloudNode;
    this.#site = site;
    this.index = index;
    this.bridge = cloudNode.bridge;
  }

  get namespace(): NetworkNamespace {
    return this.#node.namespace;
  }
  get broker(): BrokerProcess | undefined {
    return this.#broker;
  }
  /** What its brokers said since the world began. */
  logs(): string {
    return this.#logs + (this.#broker?.logs() ?? "");
  }
  isRunning(): boolean {
    return this.#broker !== undefined && this.#broker.ended() === undefined;
  }

  /** Its way to everybody else, or none. */
  async plug(state: "up" | "down"): Promise<void> {
    await this.#site.exec(["ip", "link", "set", `port${this.index}`, state]);
  }

  /** Nothing is left of what it was. */
  async wipe(node: string): Promise<void> {
    await this.kill();
    this.#logs = this.logs();
    this.#broker = undefined;
    this.#node.env["COCOON_NET_NODE_NAME"] = node;
    const { paths } = this.#node;
    for (const path of [paths.state, paths.conflists])
      await rm(path, { recursive: true, force: true });
    await this.setClock(0);
    await this.boot(0);
    await this.namespace.attempt(["ip", "link", "del", this.#node.bridge]);
  }

  /** Gets a snapshot of another machine's state folder. */
  async copyDiskOf(original: Machine): Promise<void> {
    original.signal("SIGSTOP");
    try {
      await cp(original.#node.paths.state, this.#node.paths.state, { recursive: true });
    } finally {
      original.signal("SIGCONT");
    }
  }

  /** From its next start on it is so many seconds later there. */
  async sleep(seconds: number): Promise<void> {
    await this.setClock(this.#off + seconds);
    await this.#setBootTime(this.#bootTime + seconds);
  }

  /** From its next start on the machine is in another boot, which began so many seconds before the real one. */
  async boot(offset: number): Promise<void> {
    await writeFile(join(this.#node.folder, "boot_id"), `${randomUUID()}\n`);
    await this.#setBootTime(offset);
  }

  async #setBootTime(offset: number): Promise<void> {
    this.#bootTime = offset;
    const { folder } = this.#node;
    const clocks = `--time --monotonic ${offset} --boottime ${offset}`;
    const node = `${process.execPath} --expose-gc --import ${MOVED_CLOCK} ${PROGRAM}`;
    await writeFile(
      join(folder, "run.sh"),
      `mount --bind ${folder}/boot_id /proc/sys/kernel/random/boot_id\nexec unshare ${clocks} ${node} "$@"\n`,
    );
  }

  /** Gives it a subnet, in its cloud and in the cluster. */
  init(supply: Supply): Promise<Output> {
    return this.run("init", "--platform", "gke", ...SUPPLIES[supply]);
  }

  /** A command of the program that the nodes run. */
  run(...words: readonly string[]): Promise<Output> {
    return this.begin(...words).exited;
  }
  /** The same, to be cut off. */
  begin(...words: readonly string[]): Running {
    const { env, namespace } = this.#node;
    return namespace.spawn([process.execPath, PROGRAM, ...words], { env });
  }

  /** What it has been given, as its pool.json tells. */
  async pool(): Promise<PoolFile> {
    const pool = await readPoolFile(join(this.#node.paths.state, "pool.json"));
    if (pool === undefined) throw new Error(`machine ${this.index} has no pool`);
    return pool;
  }

  async start(): Promise<void> {
    if (this.#broker === undefined) {
      const { folder, env } = this.#node;
      this.#broker = await startBroker({
        ...this.#node,
        env: { ...env, TEST_CLOCK_AHEAD: join(folder, "ahead") },
        command: ["sh", join(folder, "run.sh"), "daemon"],
        flags: ["--reclaimer"],
      });
    } else await this.#broker.start();
  }

  async kill(): Promise<void> {
    if (this.isRunning()) await this.#broker?.kill();
  }

  signal(name: "SIGSTOP" | "SIGCONT" | "SIGUSR2"): void {
    if (!this.isRunning()) return;
    try {
      process.kill(this.#broker?.pid() ?? 0, name);
    } catch (thrown) {
      // It was killed a moment ago.
      if (!(thrown instanceof Error && "code" in thrown && thrown.code === "ESRCH")) throw thrown;
    }
  }

  /** Sets its wall clock so many seconds off. Each machine has a day of its own, so that a time in the store names its writer. */
  async setClock(seconds: number): Promise<void> {
    this.#off = seconds;
    const ahead = this.index * DAY + seconds * SECOND;
    await writeFile(join(this.#node.folder, "ahead"), String(ahead));
    this.signal("SIGUSR2");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
