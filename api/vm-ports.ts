// The wire format of /v1/vms/{name}/ports.

import * as z from "zod/mini";

const text = z.optional(z.string());
const count = z.optional(z.number());
const texts = z.optional(z.array(z.string()));

export const attachRequest = z.object({
  mac: text,
  ip: text,
  incoming: z.optional(z.boolean()),
  policy: text,
});
export type AttachRequest = z.infer<typeof attachRequest>;

/** An incoming VM has no address here yet. The IPv6 fields exist on a node with a prefix. */
export const attachAnswer = z.object({
  name: z.string(),
  port: z.string(),
  mac: z.string(),
  mtu: z.number(),
  ip: text,
  prefixLength: count,
  gateway: text,
  dns: texts,
  ipv6: text,
  ipv6PrefixLength: count,
  ipv6Gateway: text,
  ipv6Dns: texts,
  /** Linux's `ip=` parameter. */
  kernelArgs: text,
  /** As in the list of VMs. */
  policy: text,
  policyInForce: text,
});
export type AttachAnswer = z.infer<typeof attachAnswer>;

export const detachAnswer = z.object({ name: z.string(), released: z.array(z.string()) });
export type DetachAnswer = z.infer<typeof detachAnswer>;

type Send<Answer> = (answer: Answer) => Promise<void>;

/** The broker's side. `send` resolves when the answer has left. */
export interface VmPortHandlers {
  attach(name: string, port: string, body: unknown, send: Send<AttachAnswer>): Promise<void>;
  /** Without `port`, all ports of the VM. */
  detach(name: string, port: string | undefined, send: Send<DetachAnswer>): Promise<void>;
}
