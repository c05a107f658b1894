// The whole DHCP engine in process: bytes in, bytes and destination out, over the broker as production assembles it.

import { type Ip, type Mac, ip } from "#core/address/address.ts";
import { decideAttach } from "#core/decide/attach.ts";
import { decideDetach } from "#core/decide/detach.ts";
import { unchanged } from "#core/decide/effects.ts";
import type { BusinessEvent } from "#core/events.ts";
import type { Change } from "#core/ledger/record.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { nodePool } from "#core/space/pool.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import type { DhcpCounters, DhcpEvent } from "#broker/dhcp/counters.ts";
import { createDhcpServer } from "#broker/dhcp/server.ts";
import { type DhcpSettings, dhcpSettings } from "#broker/dhcp/settings.ts";
import type { Destination, DhcpSocket } from "#broker/dhcp/socket-port.ts";
import type { DhcpReply } from "#broker/dhcp/reply.ts";
import type { Leasing } from "#broker/leasing/writer.ts";
import { quietTelemetry, servicesOn } from "#test/kit/services-on.ts";
import { type FakeRouteTable, fakeRouteTable } from "#test/kit/fake-route-table.ts";
import { type MemoryDisk, openMemoryStore } from "#test/kit/memory-store.ts";
import { type ClientPacket, clientPacket } from "#test/kit/client-packet.ts";
import { decodeReply } from "./decode-reply.ts";

const quiet = quietTelemetry();
const START = 1_800_000_000_000;
const BOOT = "boot-of-the-test";

export interface Sent {
  readonly bytes: Uint8Array;
  readonly reply: DhcpReply;
  readonly destination: Destination;
}
export interface EngineOptions {
  /** The first address is the server's. */
  readonly subnet?: string;
  readonly settings?: Partial<DhcpSettings>;
  /** From an earlier engine: what a restart finds. */
  readonly disk?: MemoryDisk;
  /** A real one; what is sent through it is not seen here. */
  readonly socket?: Pick<DhcpSocket, "receive" | "send">;
  readonly beforeCommit?: (changes: readonly Change[]) => Promise<void>;
}
export interface Engine extends AsyncDisposable {
  /** What the datagram is answered with, once nothing more is under way. */
  ask(packet: ClientPacket | Uint8Array, source?: string): Promise<readonly Sent[]>;
  /** All datagrams before anything else happens. */
  askAtOnce(packets: readonly ClientPacket[]): Promise<readonly Sent[]>;
  /** Gives the address to a container whose interface has that MAC. */
  attach(mac: Mac, address: string): Promise<readonly Ip[]>;
  /** CNI DEL of that container. */
  detach(mac: Mac): Promise<void>;
  /** Moves the clock, in seconds. */
  pass(seconds: number): void;
  now(): number;
  readonly ledger: Ledger;
  readonly leasing: Leasing;
  readonly routes: FakeRouteTable;
  readonly counters: DhcpCounters;
  readonly events: readonly (DhcpEvent | BusinessEvent)[];
}

export async function startEngine(options: EngineOptions = {}): Promise<Engine> {
  const { subnet = "10.9.0.0/29", disk = new Map(), beforeCommit } = options;
  const prefix = parsePrefix(subnet);
  if (prefix === undefined) throw new Error(`bad subnet ${subnet}`);
  const serverId = ip(subnet.replace(/\d+\/\d+$/, "1"));
  const others = options.settings?.others ?? [];
  const blocks = others.map((other) => ({ subnet: other.subnet, gateway: other.serverId }));
  const pool = nodePool({ subnet: prefix, gateway: serverId, blocks });
  const store = openMemoryStore({ disk, ...(beforeCommit === undefined ? {} : { beforeCommit }) });
  const routes = fakeRouteTable();
  const clock = { at: START, now: () => clock.at, boottime: () => clock.at };
  const events: (DhcpEvent | BusinessEvent)[] = [];
  const emit = (event: DhcpEvent | BusinessEvent) => void events.push(event);
  const telemetry = Object.assign(Object.create(quiet) as typeof quiet, {
    record: emit,
    recordSoon: emit,
  });
  const { ledger, leasing, vms } = servicesOn({
    store,
    routes,
    clock,
    pool,
    telemetry,
    bootId: BOOT,
  });
  for (const record of (await store.load()).records) ledger.apply([{ op: "put", record }]);
  const sent: Sent[] = [];
  let handle: (datagram: Uint8Array, source: Ip) => void = () => undefined;
  const server = createDhcpServer({
    socket: options.socket ?? {
      receive: (handler) => (handle = handler),
      send: (bytes, destination) => void sent.push(readBack(bytes, destination)),
    },
    leasing: vms,
    settings: dhcpSettings({
      serverId,
      subnet: prefix,
      dns: [ip("10.9.0.1")],
      ...options.settings,
    }),
    now: clock.now,
    random: () => 0.5,
    onEvent: emit,
  });
  const stop = new AbortController();
  const running = server.run(stop.signal);
  const settle = async () => {
    // The writer starts a turn after it is asked; an empty command behind all others ends after them.
    const last = leasing.submit("STATUS", () => unchanged(undefined));
    // It shares the fate of its group, which some tests let fail.
    await Promise.allSettled([last]);
    await new Promise((resolve) => setImmediate(resolve));
    return sent.splice(0);
  };
  return {
    ask(packet, source = "0.0.0.0") {
      handle(packet instanceof Uint8Array ? packet : clientPacket(packet), ip(source));
      return settle();
    },
    askAtOnce(packets) {
      for (const packet of packets) handle(clientPacket(packet), ip("0.0.0.0"));
      return settle();
    },
    async attach(mac, address) {
      const outcome = await leasing.submit("ADD", (state, moment) =>
        decideAttach(
          state,
          {
            owner: { kind: "container", ...ownerOf(mac) },
            attachment: { netns: "/run/netns/x", stamp: { bootId: BOOT, boottime: "1000" } },
            pool,
            requested: [ip(address)],
            strict: false,
            mac,
          },
          moment,
        ),
      );
      if (outcome.kind === "refused") throw new Error(outcome.error.message);
      return outcome.leases.map((lease) => lease.ip);
    },
    async detach(mac) {
      await leasing.submit("DEL", (state, moment) =>
        decideDetach(state, { ...ownerOf(mac), stamp: { bootId: BOOT, boottime: "2000" } }, moment),
      );
    },
    pass: (seconds) => void (clock.at += seconds * 1_000),
    now: () => clock.at,
    ledger,
    leasing,
    routes,
    counters: server.counters,
    events,
    async [Symbol.asyncDispose]() {
      stop.abort();
      await running;
      await store[Symbol.asyncDispose]();
    },
  };
}

const ownerOf = (mac: Mac) => ({ network: "net", containerId: `of ${mac}`, ifname: "eth0" });

/** One line for each reply: type, address, where it goes. */
export function brief(sent: readonly Sent[]): string {
  if (sent.length === 0) return "silence";
  const lines = sent.map(({ reply, destination }) => {
    const yiaddr = reply.type === "nak" ? "" : ` ${reply.yiaddr}`;
    const to =
      destination.kind === "guest"
        ? destination.ip
        : `${destination.kind}${destination.kind === "relay" ? ` ${destination.ip}` : ""}`;
    return `${reply.type}${yiaddr} to ${to}`;
  });
  return lines.join(", ");
}

/** The reply's option, in hexadecimal. */
export function optionOf(sent: readonly Sent[], code: number): string {
  const field = sent[0]?.reply.fields.find((one) => one.code === code);
  return field === undefined ? "absent" : Buffer.from(field.value).toString("hex");
}

/** Option codes in the order in which they stand in the bytes. */
export function codesOf({ bytes }: Sent): number[] {
  const codes: number[] = [];
  for (let at = 240; at < bytes.length && bytes[at] !== 255; at += 2 + (bytes[at + 1] ?? 0))
    codes.push(bytes[at] ?? 0);
  return codes;
}

function readBack(bytes: Uint8Array, destination: Destination): Sent {
  const reply = decodeReply(bytes);
  if (reply === undefined) throw new Error(`not a reply: ${Buffer.from(bytes).toString("hex")}`);
  return { bytes, reply, destination };
}
