// One node of the traffic test with its outside hosts and guests. No link leads out of its namespaces.

import { randomBytes, randomUUID } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type BrokerProcess, askSocket, startBroker } from "#test/kit/broker-process.ts";
import { type NetworkNamespace, namespaces } from "#test/kit/namespaces.ts";
import { type Node, layOutNode } from "#test/kit/node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { type Guest, shell, startGuest } from "./guests.ts";
import { DNAT_RULES } from "./hosts.ts";
import { PRIVATE, flagsOf, inIpv6, ipv6Rules } from "./ipv6.ts";
import { type Situation, hasPolicies } from "./model.ts";
import type { Station } from "./probes.ts";
import {
  type End,
  GUESTS,
  METADATA,
  OPEN_PORT,
  PLAIN_TAP,
  POLICY,
  ROUTER_VM,
  SUBNET,
  type Settings,
  isVm,
  rangeOf,
} from "./table.ts";
import { wire } from "./wire.ts";

const SHOW_RULES = "ip rule; ip route; ip -6 route; iptables-save -c; nft list ruleset";

/** Everything of one boot. The node's folder outlasts it. */
type Boot = {
  readonly undo: AsyncDisposableStack;
  readonly node: Node;
  readonly stations: Map<End, Station>;
  readonly guests: Map<End, Guest>;
  broker?: BrokerProcess;
};

export class Lab implements AsyncDisposable {
  situation: Situation;
  readonly folder: string;
  #boot: Boot | undefined;
  #boots = 0;
  readonly #macs = new Map<End, string>();

  constructor(folder: string, situation: Situation) {
    this.folder = folder;
    this.situation = situation;
  }

  get node(): Node {
    return present(this.#boot, "the node").node;
  }

  get broker(): BrokerProcess {
    return present(this.#boot?.broker, "the broker");
  }

  guest(end: End): Guest {
    return present(this.#boot?.guests.get(end), `the ${end.name}`);
  }

  station(end: End): Station {
    return this.#boot?.stations.get(end) ?? this.guest(end).station;
  }

  /** Runs a shell script on the node. */
  run(script: string): Promise<string> {
    return this.node.namespace.exec(["sh", "-ec", script], { env: this.node.env });
  }

  /** Runs a script of iptables commands, and with a prefix also its IPv6 form. */
  runForFamilies(script: string): Promise<string> {
    return this.run(
      this.situation.ipv6 ? `${script}\n${ipv6Rules(script, this.situation.prefix)}` : script,
    );
  }

  /** An address or range in each family of the node. */
  #inFamilies(text: string): string[] {
    return this.situation.ipv6 ? [text, inIpv6(text, this.situation.prefix)] : [text];
  }

  /** Ends the previous boot, and starts a node that has only its links. */
  async powerOn(): Promise<void> {
    await this[Symbol.asyncDispose]();
    const { folder, situation } = this;
    await using undo = new AsyncDisposableStack();
    const net = undo.use(await namespaces("node", "router", "remote"));
    const stations = await wire(net, situation);
    for (const station of stations.values()) undo.use(station);
    this.#boots += 1;
    const bootId = join(folder, "boot_id");
    await writeFile(bootId, `${randomUUID()}\n`);
    if (this.#boots === 1) await situation.host.install?.(folder);
    else await shell(net.node, `rm ${folder}/bin/cocoon-ipam`);
    const env = {
      FOLDER: folder,
      PATH: `${join(folder, "path")}:${process.env["PATH"]}`,
      COCOON_NET_CONFIG: join(folder, "config.yaml"),
      COCOON_NET_COCOON_SOCKET: join(folder, "cocoond.sock"),
      XTABLES_LOCKFILE: join(folder, "xtables.lock"),
    };
    const node = await layOutNode({ namespace: onHost(net.node, bootId, env), folder, env });
    this.#boot = { undo: undo.move(), node, stations, guests: new Map() };
  }

  async adopt(): Promise<void> {
    const { settings } = this.situation;
    await this.#writeConfig(settings, settings);
    await this.node.cocoonNet(
      ...`adopt --platform local --node-name traffic --subnet ${SUBNET} --pool-size 100`.split(" "),
      "--manage-iptables",
      ...(settings.dropTo
        ? this.#inFamilies(rangeOf(settings.dropTo)).map((range) => `--drop-cidr=${range}`)
        : []),
      ...(this.situation.ipv6 ? flagsOf(this.situation.prefix ?? PRIVATE) : []),
      ...(settings.dropInternalAccess ? ["--drop-internal-access"] : []),
    );
  }

  async addHostRoutes(): Promise<void> {
    await this.run(this.situation.host.routes ?? "");
  }

  async addHostRules(): Promise<void> {
    await this.runForFamilies(DNAT_RULES + (this.situation.host.rules ?? ""));
  }

  async startBroker(): Promise<void> {
    const boot = present(this.#boot, "the node");
    boot.broker = boot.undo.use(await startBroker(boot.node));
  }

  /** A VM that ran before keeps its MAC. */
  async startGuests(ends: readonly End[] = GUESTS, hostPorts = true): Promise<void> {
    const { undo, node, guests } = present(this.#boot, "the node");
    const start = async (end: End): Promise<void> => {
      const guest = undo.use(
        await startGuest(node, end, {
          mac: this.#macs.get(end),
          hostPorts,
          ipv6: this.situation.ipv6,
          prefix: this.situation.prefix,
        }),
      );
      guests.set(end, guest);
      if (isVm(end)) this.#macs.set(end, guest.mac);
    };
    // Two portmap calls that both find its chains missing race to create them, and one fails.
    const startPods = async (): Promise<void> => {
      for (const end of ends.filter((one) => !isVm(one))) await start(end);
    };
    // All must end before a failure is thrown, or a late guest would outlive the lab.
    const started = await Promise.allSettled([startPods(), ...ends.filter(isVm).map(start)]);
    for (const one of started) if (one.status === "rejected") throw one.reason;
    if (hasPolicies(this.situation)) await this.#setOwnPolicy("closed");
  }

  async #setOwnPolicy(policy: string): Promise<void> {
    const macs = [this.#macs.get(PLAIN_TAP)];
    const { status, body } = await this.broker.ask("PUT", "/v1/vms/plain", { macs, policy });
    if (status !== 200) throw new Error(`no policy was set: ${JSON.stringify(body)}`);
  }

  /** Deletes the guest as its manager does, and gives its address to a new one. */
  async replaceGuest(end: End): Promise<void> {
    const old = this.guest(end);
    await old.remove();
    if (!isVm(end)) return this.startGuests([end]);
    await askSocket(join(this.folder, "control.sock"), "DELETE", `/v1/leases/${old.mac}`);
    const mac = `52:54:00${randomBytes(3).toString("hex").replaceAll(/../g, ":$&")}`;
    this.#macs.set(end, mac);
    // A reservation skips the cool-down, as a pod's requested address does.
    await this.broker.ask("POST", "/v1/reservations", { mac, ip: end.address });
    await this.startGuests([end]);
    await this.broker.ask("DELETE", `/v1/reservations/${end.address}`);
  }

  /** The node's routes, rules and log, for a failed test. */
  async describe(): Promise<string> {
    const rules = await this.#boot?.node.namespace.attempt(["sh", "-c", SHOW_RULES]);
    return `${rules?.stdout ?? ""}${this.#boot?.broker?.logs() ?? ""}`;
  }

  async restart(): Promise<void> {
    await this.broker.stop();
    await this.broker.start();
  }

  async reload(): Promise<void> {
    const reloads = (): number => this.broker.logs().split("reloaded: ").length;
    const before = reloads();
    process.kill(this.broker.pid(), "SIGHUP");
    await waitFor(() => reloads() > before, { what: "the broker's reload" });
  }

  /** Edits the config file and pool.json. A guard needs a restart, and the other settings a reload. */
  async change(settings: Settings): Promise<void> {
    const before = this.situation.settings;
    this.situation = { ...this.situation, settings };
    await this.#writeConfig(settings, before);
    const file = join(this.node.paths.state, "pool.json");
    const pool = {
      ...JSON.parse(await readFile(file, "utf8")),
      dropCIDRs: settings.dropTo ? this.#inFamilies(rangeOf(settings.dropTo)) : [],
      dropInternalAccess: settings.dropInternalAccess ?? false,
    };
    await writeFile(`${file}.new`, JSON.stringify(pool));
    await this.run(`mv ${file}.new ${file}`);
    const guards = ["isolation", "macCheck", "dropNodeAccess", "blockMetadata"] as const;
    await (guards.some((key) => settings[key] !== before[key]) ? this.restart() : this.reload());
    if (settings.policies ?? before.policies)
      await this.#setOwnPolicy(hasPolicies(this.situation) ? "closed" : "");
  }

  /** Defaults are left out, except where the broker remembers another value. */
  async #writeConfig(settings: Settings, before: Settings): Promise<void> {
    const lists = {
      out: POLICY.out.flatMap((entry) => this.#inFamilies(entry)),
      in: POLICY.in.flatMap((entry) => this.#inFamilies(entry)),
    };
    const config = {
      ...(hasPolicies(this.situation) && { "vm-policy": "lab", policies: { lab: lists } }),
      dhcp: { routes: [`${rangeOf(ROUTER_VM.further)}=${ROUTER_VM.address}`] },
      "guest-isolation": settings.isolation ?? (before.isolation === undefined ? undefined : true),
      "guest-mac-check": settings.macCheck ?? (before.macCheck === undefined ? undefined : true),
      "drop-node-access": settings.dropNodeAccess,
      "allow-node-port": settings.dropNodeAccess && [`tcp/${OPEN_PORT}`, `udp/${OPEN_PORT}`],
      "metadata-address": settings.blockMetadata
        ? this.#inFamilies(METADATA.address)
        : before.blockMetadata && [],
      "no-masquerade-cidr":
        settings.noMasqueradeTo && this.#inFamilies(rangeOf(settings.noMasqueradeTo)),
    };
    await writeFile(join(this.folder, "config.yaml"), JSON.stringify(config));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#boot?.undo.disposeAsync();
    this.#boot = undefined;
  }
}

function present<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new Error(`${what} is not running`);
  return value;
}

/** Every command of the node gets this boot's ID and the host's PATH. `ip netns exec` keeps the mount private. */
function onHost(
  namespace: NetworkNamespace,
  bootId: string,
  env: Record<string, string>,
): NetworkNamespace {
  const script = 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"';
  const wrap =
    <T>(call: (argv: readonly string[], options: object) => T) =>
    (argv: readonly string[], options?: { env?: Record<string, string> }): T =>
      call(["sh", "-c", script, bootId, ...argv], { ...options, env: { ...env, ...options?.env } });
  return {
    ...namespace,
    exec: wrap((...call) => namespace.exec(...call)),
    attempt: wrap((...call) => namespace.attempt(...call)),
    spawn: wrap((...call) => namespace.spawn(...call)),
  };
}
