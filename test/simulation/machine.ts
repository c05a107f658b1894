// A simulated host: its disk, its kernel, its way to the store, and the broker that may run on it.

import { type Ip, ip } from "#core/address/address.ts";
import type { Prefix } from "#core/address/prefix.ts";
import type { PeerList } from "#core/cluster/peer-routes.ts";
import {
  type Holdings,
  hasAddress,
  hostedAddresses,
  servedBlocks,
} from "#core/holdings/holdings.ts";
import type { Lease } from "#core/ledger/lease.ts";
import type { LinkWitness } from "#core/ports.ts";
import { type PoolFile, parsePoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import { bootKernel } from "#test/kit/fake-bridge.ts";
import type { MemoryDisk } from "#test/kit/memory-store.ts";
import { defaults } from "#test/kit/services-on.ts";
import { type Broker, startBroker } from "./broker.ts";
import { files, stores } from "./edges.ts";
import { type StorePath, type StoreServer, connect } from "./store.ts";
import { Process, sleep, time } from "./time.ts";

/** Three ARP requests. */
const ARP_TIME = 300;

interface Surroundings {
  readonly store: StoreServer;
  readonly machines: readonly Machine[];
  readonly vms: readonly { readonly host: Machine | undefined; stop(): void }[];
  note(text: string): void;
  count(kind: string): void;
  changed(): void;
  fail(message: string): void;
}

export class Machine {
  readonly name: string;
  readonly address: Ip;
  readonly config: typeof defaults;
  readonly path: StorePath = { isCut: false, delay: 3, answersToLose: 0 };
  readonly ledger: MemoryDisk = new Map();
  kernel = bootKernel();
  bootId = "";
  isOn = false;
  isOffLink = false;
  /** An operator has confirmed that it stays off. It comes back only with an empty state folder. */
  isRetired = false;
  /** The blocks that it routes to other nodes, and since when. */
  routes: readonly { readonly node: string; readonly block: Prefix }[] = [];
  routesSince = 0;
  process = new Process("none");
  readonly world: Surroundings;
  #broker: Broker | undefined;
  #parsed: { text: string; file: PoolFile; holdings: Holdings } | undefined;

  constructor(world: Surroundings, number: number) {
    this.world = world;
    this.name = `node-${number}`;
    this.address = ip(`192.0.2.${10 + number}`);
    const stateDir = `/${this.name}`;
    const poolFile = `${stateDir}/pool.json`;
    this.config = { ...defaults, nodeName: this.name, follow: true, stateDir, poolFile };
    this.process.isDead = true;
    stores.set(this.name, () => connect(world.store, this.path));
  }

  /** Undefined while none runs, or while it starts. */
  get broker(): Broker | undefined {
    return this.process.isDead ? undefined : this.#broker;
  }

  /** The broker, if it can answer now. */
  get serving(): Broker | undefined {
    return this.process.frozenUntil > time.now ? undefined : this.broker;
  }

  note(text: string): void {
    this.world.note(`${this.name}: ${text}`);
  }

  notePeers(list: PeerList | undefined): void {
    this.routes =
      list?.peers.flatMap(({ node, blocks }) => blocks.map((block) => ({ node, block }))) ?? [];
    this.routesSince = time.now;
  }

  pool(): PoolFile | undefined {
    const text = files.get(this.config.poolFile);
    if (text === undefined) return undefined;
    if (text === this.#parsed?.text) return this.#parsed.file;
    const file = parsePoolFile(text, this.config.poolFile);
    this.#parsed = { text, file, holdings: holdingsOf(file) };
    return file;
  }

  holdings(): Holdings | undefined {
    return this.pool() && this.#parsed?.holdings;
  }

  /** According to its pool.json. */
  has(address: Ip): boolean {
    const holdings = this.holdings();
    return holdings !== undefined && hasAddress(holdings, address);
  }

  /** According to its disk. */
  leases(): Lease[] {
    return [...this.ledger.values()]
      .filter((text) => text.includes('"state":"leased"'))
      .map((text) => JSON.parse(text).lease);
  }

  powerOn(): void {
    if (this.isOn) return;
    this.isOn = true;
    this.kernel = bootKernel();
    this.bootId = `boot-${time.random.below(2 ** 32)}`;
  }

  powerOff(): void {
    this.isOn = false;
    this.process.isDead = true;
    for (const vm of this.world.vms) if (vm.host === this) vm.stop();
  }

  wipe(): void {
    for (const path of files.keys()) if (path.startsWith(`/${this.name}/`)) files.delete(path);
    this.ledger.clear();
    this.routes = [];
  }

  /** Does nothing while a broker runs. */
  startBroker(): void {
    if (!this.isOn || !this.process.isDead || this.isRetired || this.pool() === undefined) return;
    const { world } = this;
    this.#broker = undefined;
    this.process = new Process(this.name);
    this.process
      .run(async () => {
        this.#broker = await startBroker(this);
        await this.#broker.running;
      })
      .catch((thrown: Error) => world.fail(`the broker of ${this.name} ended: ${thrown.stack}`));
  }

  /** As `systemctl stop` does: it kills a broker that takes too long. */
  async stopBroker(): Promise<void> {
    const { process, broker } = this;
    await Promise.race([process.run(() => broker?.stop()), sleep(20_000)]);
    process.isDead = true;
  }

  /** What ARP shows from this machine. A kernel answers also while its broker is down. */
  link(): LinkWitness {
    const neighbours = async () => {
      await sleep(ARP_TIME);
      const all = this.isOffLink ? [] : this.world.machines;
      return all.filter((other) => other !== this && other.isOn && !other.isOffLink);
    };
    return {
      async holderOf(ips) {
        const holder = (await neighbours()).find((other) => {
          const holdings = other.holdings();
          const gateways = holdings ? servedBlocks(holdings).map(({ gateway }) => gateway) : [];
          return ips.every((one) => one === other.address || gateways.includes(one));
        });
        return holder?.kernel.links.get(1)?.mac;
      },
      async hosted(blocks) {
        const served = (await neighbours()).flatMap((other) => {
          const holdings = other.holdings();
          const hosted = holdings ? hostedAddresses(holdings) : [];
          return other.leases().flatMap((lease) => (hosted.includes(lease.ip) ? lease.ip : []));
        });
        const asked = blocks.flatMap(({ addresses }) => [...addresses()]);
        return new Set(asked.filter((one) => served.includes(one)));
      },
    };
  }
}
