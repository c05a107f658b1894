// A reservation that is cut short: once it was answered, it is on disk.

import { expect } from "vitest";
import type { LeasingNode } from "#test/kit/leasing-node.ts";
import { type Scenario, nothing } from "./scenario.ts";

const reserve = (node: LeasingNode, vm: string) =>
  node.broker.ask("POST", "/v1/reservations", { vm });
const list = async (node: LeasingNode) => (await node.broker.ask("GET", "/v1/reservations")).body;
const answered = new Map<string, unknown>();

export const reserving: Scenario = {
  prepare: nothing,
  async act(node, name) {
    const answer = await reserve(node, name).catch(() => undefined);
    if (answer?.status === 200) answered.set(name, answer.body);
  },
  async repeat(node, name) {
    if (answered.has(name))
      expect(await list(node)).toEqual({ reservations: [answered.get(name)] });
    const { body } = await reserve(node, name);
    expect(await list(node)).toEqual({ reservations: [body] });
  },
  async clear(node, name) {
    const { ip } = (await reserve(node, name)).body as { ip: string };
    await node.broker.ask("DELETE", `/v1/reservations/${ip}`);
  },
};
