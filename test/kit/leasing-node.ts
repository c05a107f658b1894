// A serving node with those who want addresses of it: containers by the built plugin, VMs on their own taps, and what each was told.
import { Book, container, guest } from "./book.ts";
import { buildDaemon } from "./build-daemon.ts";
import { contradictions } from "./contradictions.ts";
import { CONTROL_VARIABLE, DaemonControl } from "./daemon-control.ts";
import type { Vms } from "./guest-wire.ts";
import { NETWORK, type PluginCall, addressOf, callPlugin } from "./plugin-call.ts";
import type { NetworkNamespace } from "./namespaces.ts";
import type { Finished } from "./plugin-process.ts";
import {
  type ServingNode,
  type ServingSetting,
  SUBNET,
  gatewayOf,
  startNode,
} from "./serving-node.ts";
import { temporaryFolder } from "./temporary-folder.ts";
import { WAIT_LIMIT_MS, waitFor } from "./wait-for.ts";
import type { Mac } from "#core/address/address.ts";

/** Of the broker's log, in characters, beside a contradiction. */
const LAST_WORDS = 2_000;

export interface LeasingSetting extends ServingSetting {
  /** The broker can be told where to die, and what time it is. */
  readonly mortal?: boolean;
}

export interface LeasingNode extends ServingNode {
  /** The same as `vms`. */
  readonly wire: Vms;
  /** A namespace behind a veth port of the bridge. */
  readonly behindBridge: NetworkNamespace;
  readonly book: Book;
  /** Of no effect on a broker that is not mortal. */
  readonly control: DaemonControl;
  /** Runs the plugin for a container in the uplink's namespace; nothing is written into the book. */
  call(call: PluginCall): Promise<Finished>;
  /** ADD that must succeed, and its promise in the book. */
  add(id: string, network?: string): Promise<string>;
  /** A DEL that succeeds is a promise, whether a broker took it or the spool. */
  del(id: string, network?: string): Promise<void>;
  /** Compares what the ADD promised with what the broker says of it. */
  check(id: string): Promise<Finished>;
  /** A guest's whole exchange; `more` are options of its packets. */
  bind(mac: Mac, more?: Readonly<Record<number, readonly number[]>>): Promise<string>;
  /** A guest comes back after a restart and asks for the address it had. */
  reclaim(mac: Mac): Promise<string>;
  /** Waits until ledger, kernel and promises agree; throws what they contradict each other in. */
  agree(limit?: number): Promise<void>;
}

export async function startLeasingNode(setting: LeasingSetting = {}): Promise<LeasingNode> {
  await using undo = new AsyncDisposableStack();
  const control = new DaemonControl(undo.use(await temporaryFolder()).path);
  const mortal =
    setting.mortal === true ? { command: [process.execPath, await buildDaemon()] } : {};
  const env = { ...setting.env, [CONTROL_VARIABLE]: control.folder };
  const node = undo.use(await startNode({ ...setting, ...mortal, env }));
  const { namespace } = await node.plugGuest("guest", "02:00:5e:00:00:01");
  const cleanUp = undo.move();
  return {
    ...node,
    ...holders(node, node.vms, gatewayOf(setting.subnet ?? SUBNET)),
    behindBridge: namespace,
    control,
    [Symbol.asyncDispose]: () => cleanUp.disposeAsync(),
  };
}

type Holders = Omit<LeasingNode, keyof ServingNode | "behindBridge" | "control">;

function holders(node: ServingNode, wire: Vms, serverId: string): Holders {
  const { broker, uplink } = node;
  const book = new Book();
  const call = (what: PluginCall) => callPlugin(broker, uplink.path, what);
  const request = async (mac: Mac, requested: string, more: object): Promise<string> => {
    const answer = await wire.ask({ type: "request", mac, requested, ...more });
    if (answer.type !== "ack") throw new Error(`${mac} asked for ${requested}: ${answer.type}`);
    book.held(guest(mac), answer.ip);
    return answer.ip;
  };
  return {
    wire,
    book,
    call,
    async add(id, network = NETWORK) {
      const ip = addressOf(await call({ verb: "ADD", id, network }));
      book.held(container(id, network), ip);
      return ip;
    },
    async del(id, network = NETWORK) {
      const holder = container(id, network);
      if (book.entry(holder) !== undefined) book.leaving(holder);
      const done = await call({ verb: "DEL", id, network });
      if (done.code !== 0) throw new Error(`a DEL was neither made nor kept: ${done.stdout}`);
      book.gone(holder);
    },
    check(id) {
      const address = `${book.ipOf(container(id, NETWORK))}/24`;
      const prevResult = { cniVersion: "1.1.0", ips: [{ address }] };
      return call({ verb: "CHECK", id, conf: { prevResult } });
    },
    async bind(mac, more = {}) {
      const { ip } = await wire.ask({ type: "discover", mac, more });
      return request(mac, ip, { serverId, more });
    },
    reclaim: (mac) => request(mac, book.ipOf(guest(mac)), {}),
    async agree(limit = WAIT_LIMIT_MS) {
      let found: readonly string[] = [];
      await waitFor(async () => (found = await contradictions({ ...node, book })).length === 0, {
        limit,
        what: "ledger, kernel and promises to agree",
      }).catch((cause: unknown) => {
        throw new Error(`${found.join("\n")}\n${broker.logs().slice(-LAST_WORDS)}`, { cause });
      });
    },
  };
}

/** The error that a failed call printed; throws when it did not fail. */
export function refusalOf({ code, stdout }: Finished): {
  code: number;
  msg: string;
  details: string;
} {
  if (code === 0) throw new Error(`succeeded instead of failing: ${stdout}`);
  return JSON.parse(stdout) as { code: number; msg: string; details: string };
}
