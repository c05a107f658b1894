// The wire format of /v1/vms.

import * as z from "zod/mini";

/** A part that is left out stays as it is. */
export const vmRequest = z.object({
  macs: z.optional(z.array(z.string())),
  sources: z.optional(z.array(z.string())),
  /** Empty: the node's default. */
  policy: z.optional(z.string()),
  /** A record that holds only some of `macs` is replaced, instead of causing a refusal. */
  rename: z.optional(z.boolean()),
});
export type VmRequest = z.infer<typeof vmRequest>;

export const vmAnswer = z.object({
  name: z.string(),
  macs: z.array(z.string()),
  /** Reserved for its name or its MACs. */
  addresses: z.array(z.string()),
  floating: z.array(z.string()),
  sources: z.array(z.string()),
  /** The VM's own. */
  policy: z.optional(z.string()),
  /** The node's default where the VM has none, and `closed` where its own is not defined. Only on a node with policies. */
  policyInForce: z.optional(z.string()),
  /** How the VM could avoid the policy that the request has given it. */
  warnings: z.optional(z.array(z.string())),
});
export type VmAnswer = z.infer<typeof vmAnswer>;

export const vmsAnswer = z.object({ vms: z.array(vmAnswer) });

export const vmReleaseAnswer = z.object({
  name: z.string(),
  released: z.array(z.string()),
  /** The node has no record, reservation or lease of this VM. */
  unknown: z.optional(z.boolean()),
});
export type VmReleaseAnswer = z.infer<typeof vmReleaseAnswer>;

export const MAX_IMPORTED_HOSTS = 4_096;
const text = z.optional(z.string());

export const importRequest = z.object({
  hosts: z
    .array(z.strictObject({ mac: text, ip: text, name: text }))
    .check(z.maxLength(MAX_IMPORTED_HOSTS)),
  dryRun: z.optional(z.boolean()),
  /** Without it, one refused host stops the whole import. */
  skipRefused: z.optional(z.boolean()),
});
export type ImportRequest = z.infer<typeof importRequest>;

export const importAnswer = z.object({
  imported: z.boolean(),
  /** In the request's order. `result` is added, unchanged or refused. */
  hosts: z.array(z.object({ result: z.string(), detail: text })),
});
export type ImportAnswer = z.infer<typeof importAnswer>;

/** The broker's side. `send` resolves when the answer has left. */
export interface VmHandlers {
  list(): readonly VmAnswer[];
  set(name: string, body: unknown, send: (answer: VmAnswer) => Promise<void>): Promise<void>;
  remove(name: string, send: (answer: VmAnswer) => Promise<void>): Promise<void>;
  release(name: string, send: (answer: VmReleaseAnswer) => Promise<void>): Promise<void>;
}
