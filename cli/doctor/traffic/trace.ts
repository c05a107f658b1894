// Asks the kernel where marked packets go: nftables reports each chain and rule, and a packet socket each link.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { type LinkFacts, readLinks } from "#broker/linux/link-facts.ts";
import { ip } from "#core/address/address.ts";
import { SECOND } from "#core/time.ts";
import { type Mark, openCapture } from "./capture.ts";
import { nodeNamespace } from "./namespace.ts";
import { type Headers, headersInTrace } from "./packet.ts";
import { Socket, poll } from "./socket.ts";

const TABLE = `cocoon-probe-${process.pid}`;
/** Both programs end when this process closes their input, however it ends. */
const SCRIPT = "nft monitor trace & nft -i; kill $!";
const NFT_LIMIT = 10 * SECOND;
const RESEND = 40;
const MAX_SIGHTINGS = 200_000;
const LOOPBACK = ip("127.0.0.1");
const ROUTED = ["prerouting", "input", "forward", "output", "postrouting"];
const HOOKS = { ip: ROUTED, ip6: ROUTED, bridge: ROUTED, arp: ["input", "output"] };
/** The families whose tables see one protocol. */
const NETWORK = ["ip", "ip6", "arp"];
/** Each hook gets a chain before all others and one after them. Only conntrack's confirmation comes later. */
const PRIORITIES = { enter: -1_000, pass: 2 ** 31 - 2 };
const MARK = "meta nftrace set 1";

export interface TracedRule {
  /** With its family, such as `ip filter`. */
  readonly table: string;
  readonly chain: string;
  readonly rule: string;
  readonly verdict: string;
}

/** One packet at one place. */
export interface Sighting {
  /** It arrives or leaves by a link, enters or passes a hook such as `ip forward`, or visits a table. */
  readonly kind: "in" | "out" | "enter" | "pass" | "table";
  readonly place: string;
  readonly headers: Headers;
  /** The node sends the packet here. This gives an ARP packet's direction, because nft does not print ARP addresses. */
  readonly isOutgoing: boolean;
  /** The port for which the bridge has copied or chosen it. */
  readonly toPort?: string | undefined;
  /** The rules that matched there, and the packet's mark after them. */
  readonly rules: TracedRule[];
  mark?: string;
}

export interface TraceOptions {
  readonly marks: readonly Mark[];
  /** Links whose netdev ingress chains are traced too. */
  readonly entries: readonly string[];
  /** nft conditions that begin with their family. A packet that meets one is dropped after NAT, before it leaves the node. */
  readonly held?: readonly string[];
  /** Traces only a few packets between each two addresses: nft prints some forty lines for one. */
  readonly samples?: boolean;
}

export interface Trace extends AsyncDisposable {
  /** The nftables families that are traced. None without nft, and before Linux 5.12. */
  readonly families: readonly string[];
  readonly links: readonly LinkFacts[];
  /** What has been reported so far. */
  sightings(): readonly Sighting[];
  /** Resolves when nft has reported every packet that was sent before the call. */
  settle(): Promise<unknown>;
}

/** The kernel deletes a table with the flag `owner` when the program that made it ends. */
export async function startTrace(options: TraceOptions): Promise<Trace> {
  await using undo = new AsyncDisposableStack();
  const capture = undo.use(openCapture(options.marks));
  const loop = undo.use(new Socket(nodeNamespace, "udp"));
  const self = { ip: LOOPBACK, port: loop.bind() };
  // nft would write a history file into HOME.
  const env = { ...process.env, HOME: "/dev/null" };
  const child = spawn("sh", ["-c", SCRIPT], { stdio: ["pipe", "pipe", "ignore"], env });
  const ended = once(child, "close").catch(() => undefined);
  undo.defer(async () => void (child.stdin.end(), await ended));
  const reader = new TraceReader(self.port);
  createInterface(child.stdout).on("line", (line) => reader.read(line));
  child.stdin.on("error", () => undefined).write(commandsOf(options, self.port));
  const [links] = await Promise.all([
    readLinks(),
    poll(NFT_LIMIT, () => (reader.isListed ? true : (child.exitCode ?? undefined))),
  ]);
  const names = new Map(links.map(({ ifindex, ifname }) => [ifindex, ifname]));
  let round = 0;
  // nft does not say when its monitor has subscribed or caught up. So a datagram to ourselves is traced, numbered by its size.
  async function settle(): Promise<boolean> {
    if (!reader.families.includes("ip")) return false;
    const payload = Buffer.alloc(++round);
    for (let waited = 0; waited < NFT_LIMIT && child.exitCode === null; waited += RESEND) {
      if (loop.send(payload, self) === "ENETUNREACH") break;
      if (await poll(RESEND, () => reader.loopRound >= payload.length || undefined)) return true;
    }
    return false;
  }
  const families = (await settle()) ? reader.families : [];
  const kept = undo.move();
  return {
    families,
    links,
    settle: async () => families.length > 0 && settle(),
    sightings() {
      for (const { link, isLeaving, headers } of capture.read())
        reader.add({
          kind: isLeaving ? "out" : "in",
          place: names.get(link) ?? "",
          headers,
          isOutgoing: isLeaving,
          rules: [],
        });
      return reader.sightings;
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

/** One line is one transaction, so a kernel that lacks a family still traces the others. */
function commandsOf(
  { marks, entries, held = [], samples }: TraceOptions,
  loopPort: number,
): string {
  let meters = 0;
  const limit = (field: string): string => {
    if (samples !== true) return "";
    const pair = `meter pair${meters++} size 4096 { ip saddr . ip daddr . ip protocol limit rate 1/second burst 3 packets }`;
    return `${field.startsWith("ip") ? pair : ""} limit rate 10/second burst 20 packets`;
  };
  const marking = (family: string): string[] =>
    [...Map.groupBy(marks, ({ type, offset, bytes }) => `${type} @nh,${offset * 8},${bytes * 8}`)]
      .filter(([field]) => !NETWORK.includes(family) || field.startsWith(`${family} `))
      .map(([field, some]) => {
        const values = new Set(some.map(({ value }) => value));
        const test = NETWORK.includes(family)
          ? field.replace(/^\w+ /, "")
          : `meta protocol ${field}`;
        return `${test} { ${[...values].join(", ")} } ${limit(field)} ${MARK}`;
      });
  const chain = (name: string, hook: string, priority: number, rules: readonly string[]) =>
    `chain ${name} { type filter hook ${hook} priority ${priority}; ${rules.map((rule) => `${rule};`).join(" ")} };`;
  const table = (family: string, chains: readonly string[]) =>
    `table ${family} ${TABLE} { flags owner; ${chains.join(" ")} }\n`;
  const hasIpv6 = marks.some(({ type }) => type === "ip6");
  const traced = Object.entries(HOOKS).filter(([family]) => family !== "ip6" || hasIpv6);
  const hooked = traced.map(([family, hooks]) => {
    const chains = hooks.flatMap((hook) => {
      // A reply has the guest's address only after NAT.
      const isAfterNat = samples === true && family === "ip" && hook === "forward";
      const starts = family === "arp" || hook === "prerouting" || hook === "output" || isAfterNat;
      const own =
        family === "ip" && hook === "output" ? [`oif 1 udp dport ${loopPort} ${MARK}`] : [];
      const drops = held
        .filter((one) => hook === "postrouting" && one.startsWith(`${family} `))
        .map((one) => `${one} drop`);
      return [
        chain(`enter_${hook}`, hook, PRIORITIES.enter, [
          ...own,
          ...(starts ? marking(family) : []),
        ]),
        chain(`pass_${hook}`, hook, PRIORITIES.pass, drops),
      ];
    });
    return table(family, chains);
  });
  // nft has no way to quote other names.
  const ingress = entries
    .filter((name) => /^[\w.-]+$/.test(name))
    .map((name, index) =>
      chain(
        `enter_ingress_${index}`,
        `ingress device "${name}"`,
        PRIORITIES.enter,
        marking("netdev"),
      ),
    );
  return [...hooked, table("netdev", ingress), "list tables\ndescribe mark\n"].join("");
}

/** Reads what nft prints. */
class TraceReader {
  readonly sightings: Sighting[] = [];
  readonly families: string[] = [];
  isListed = false;
  loopRound = 0;
  readonly #loopPort: number;
  /** The kernel reuses trace IDs. Each base chain starts with a line that shows the packet. */
  readonly #current = new Map<string, Sighting>();

  constructor(loopPort: number) {
    this.#loopPort = loopPort;
  }

  add(sighting: Sighting): void {
    if (this.sightings.length < MAX_SIGHTINGS) this.sightings.push(sighting);
  }

  read(line: string): void {
    const listed = new RegExp(`table (\\w+) ${TABLE}$`).exec(line)?.[1];
    if (listed !== undefined) this.families.push(listed);
    this.isListed ||= line.includes("datatype");
    const [, id, family, name, chain = "", rest = ""] =
      /^trace id (\w+) (\S+) (\S+) (\S+) (.*)$/.exec(line) ?? [];
    if (id === undefined) return;
    const table = `${family} ${name}`;
    // Another run of doctor has its own table.
    if (name !== TABLE && name?.startsWith("cocoon-probe-") === true) return;
    if (rest.startsWith("packet:")) {
      const [side, hook] = chain.split("_");
      // nft decodes no header in the egress hook.
      const isRaw = /^packet: oif "[^"]*" @nh/.test(rest);
      const headers = (isRaw && this.#current.get(id)?.headers) || headersInTrace(rest);
      const toPort = family === "bridge" ? / oif "([^"]*)"/.exec(rest)?.[1] : undefined;
      const where: Pick<Sighting, "kind" | "place"> =
        name === TABLE
          ? { kind: side === "pass" ? "pass" : "enter", place: `${family} ${hook}` }
          : { kind: "table", place: name ?? "" };
      const isOutgoing = !rest.includes(' iif "');
      const sighting: Sighting = { ...where, headers, isOutgoing, toPort, rules: [] };
      this.#current.set(id, sighting);
      if (headers.destination !== LOOPBACK || headers.destinationPort !== this.#loopPort)
        this.add(sighting);
      else this.loopRound = Math.max(this.loopRound, headers.length - 28);
      return;
    }
    const sighting = this.#current.get(id);
    if (sighting === undefined) return;
    const mark = /^(?:policy|verdict) .*mark (0x\w+)/.exec(rest)?.[1];
    if (mark !== undefined) sighting.mark = mark;
    const [, text, verdict = "drop"] =
      /^(?:rule|unknown) (.*) \(verdict (\w+).*\)/.exec(rest) ?? /^(policy drop)/.exec(rest) ?? [];
    const rule = text?.replace(/counter packets \d+ bytes \d+ ?/, "").trim();
    if (rule !== undefined && name !== TABLE) sighting.rules.push({ table, chain, rule, verdict });
  }
}
