// The VMs and pods whose cost is counted. The broker is blocked while they send, so it reads the same batches in every run.

import { release } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { messageTypes } from "#broker/dhcp/message.ts";
import { options, readOption } from "#broker/dhcp/options.ts";
import { type Packet, decodePacket } from "#broker/dhcp/packet.ts";
import { type Mac, ipv4FromUint, macFromBytes } from "#core/address/address.ts";
import { within } from "#io/wait.ts";
import { askSocket } from "#test/kit/broker-process.ts";
import { type ClientPacket, clientPacket } from "#test/kit/client-packet.ts";
import { replyIn, requestFrame } from "#test/kit/dhcp-wire.ts";
import type { Node } from "#test/kit/node.ts";
import { run } from "#test/kit/process.ts";
import { type Tap, openTap } from "#test/kit/tap.ts";
import type { DrivenBroker } from "./driven-broker.ts";

/** Subnet mask, router, DNS servers and lease time. */
const PARAMETERS = [1, 3, 6, 51];
/** A reply may wait for a timer of the broker, for so many steps of the virtual clock. */
const REPLY_STEPS = 100;
const STEP_MS = 10;
/** A call without an answer after this real time may be waiting for a timer of the broker. */
const PATIENCE_MS = 2_000;
/** The kernel reports a new carrier up to a second late. Since Linux 6.8, a query of the link makes it report at once. */
const CARRIER_MS = release().localeCompare("6.8", "en", { numeric: true }) < 0 ? 1_200 : 0;
/** The kernel deletes a group of links much faster than one link after another. */
const GROUP = "7";

export interface Vm {
  readonly mac: Mac;
  readonly tap: Tap;
}

export class Clients implements AsyncDisposable {
  readonly #node: Node;
  readonly #vms: Vm[] = [];
  #plugged = 0;
  #pods = 0;

  constructor(node: Node) {
    this.#node = node;
  }

  /** Creates taps on the bridge. */
  async plug(count: number): Promise<Vm[]> {
    const vms = Array.from({ length: count }, () => {
      const number = this.#plugged++;
      const mac = macFromBytes(Uint8Array.of(0x52, 0x54, 0, 0, number >> 8, number & 0xff));
      const vm = { mac, tap: openTap(this.#node) };
      this.#vms.push(vm);
      return vm;
    });
    const input = vms.map(({ tap }) => `link show ${tap.name}\n`).join("");
    await this.#node.namespace.exec(["ip", "-batch", "-"], { input });
    await delay(CARRIER_MS);
    return vms;
  }

  /** DISCOVER to ACK, for all of the VMs together. */
  async lease(broker: DrivenBroker, vms: readonly Vm[]): Promise<void> {
    const offers = await exchange(broker, vms, () => ({ type: "discover" }), messageTypes.offer);
    const request = (vm: Vm): ClientPacket => {
      const offer = offers.get(vm);
      const serverId = offer && readOption(offer.options, options.serverIdentifier);
      const requested = ipv4FromUint(offer?.yiaddr ?? 0);
      return { type: "request", requested, serverId: serverId ?? "" };
    };
    await exchange(broker, vms, request, messageTypes.ack);
  }

  /** False if this revision has no `vm attach`. */
  async attach(broker: DrivenBroker, { mac, tap }: Vm): Promise<boolean> {
    const path = `/v1/vms/vm-${tap.name}/ports/${tap.name}`;
    const { status, body } = await answerOf(
      broker,
      askSocket(this.#node.paths.socket, "PUT", path, { mac }),
    );
    if (status >= 300 && status !== 404) throw broker.failure(`${path}: ${JSON.stringify(body)}`);
    return status !== 404;
  }

  /** A CNI ADD by the real plugin. */
  async addPod(broker: DrivenBroker, netns: string): Promise<void> {
    const { socket, state, plugins } = this.#node.paths;
    const ipam = { type: "cocoon-ipam", socket, spool: join(state, "spool") };
    const input = JSON.stringify({ cniVersion: "1.0.0", name: "bench", type: "bridge", ipam });
    const env = {
      CNI_COMMAND: "ADD",
      CNI_CONTAINERID: `pod-${this.#pods++}`,
      CNI_NETNS: netns,
      CNI_IFNAME: "eth0",
      CNI_PATH: plugins,
    };
    await answerOf(broker, run([join(plugins, "cocoon-ipam")], { env, input }));
  }

  async deleteAll(): Promise<void> {
    const taps = this.#vms.splice(0).map(({ tap }) => tap);
    const grouping = taps.map(({ name }) => `link set ${name} group ${GROUP}\n`).join("");
    const input = `${grouping}link delete group ${GROUP}\n`;
    if (taps.length > 0) await this.#node.namespace.exec(["ip", "-batch", "-"], { input });
    for (const tap of taps) tap[Symbol.dispose]();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.deleteAll();
  }
}

/** The call's own time limit ends the wait. */
async function answerOf<Answer>(broker: DrivenBroker, call: Promise<Answer>): Promise<Answer> {
  const answered = call.then(
    () => true,
    () => true,
  );
  for (let wait = PATIENCE_MS; !(await within(wait, answered, () => false)); wait = STEP_MS)
    await broker.advance(STEP_MS);
  await broker.rest();
  return call;
}

async function exchange(
  broker: DrivenBroker,
  vms: readonly Vm[],
  messageOf: (vm: Vm) => ClientPacket,
  expected: number,
): Promise<Map<Vm, Packet>> {
  await broker.whileBlocked(() => {
    for (const vm of vms) {
      const payload = clientPacket({ ...messageOf(vm), mac: vm.mac, parameters: PARAMETERS });
      vm.tap.send(requestFrame(vm.mac, payload));
    }
  });
  const replies = new Map<Vm, Packet>();
  for (let step = 0; step < REPLY_STEPS; step++) {
    for (const vm of vms)
      for (let frame = vm.tap.receive(); frame !== undefined; frame = vm.tap.receive()) {
        const packet = decodePacket(replyIn(frame) ?? Buffer.alloc(0));
        if (typeof packet === "string" || macFromBytes(packet.chaddr) !== vm.mac) continue;
        if (readOption(packet.options, options.messageType) === expected) replies.set(vm, packet);
      }
    if (replies.size === vms.length) return replies;
    await broker.advance(STEP_MS);
  }
  throw broker.failure(`the broker sent ${replies.size} of ${vms.length} replies`);
}
