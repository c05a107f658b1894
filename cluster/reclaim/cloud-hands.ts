// Work in the cloud for another node's machine, done by a process of its own: credentials that may change other machines are loaded there
// and nowhere else.

import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import * as z from "zod/mini";
import type { MachineState } from "#core/cluster/reclaim.ts";
import { BrokerError, errorCodes } from "#core/errors.ts";
import { MINUTE } from "#core/time.ts";
import { readAs } from "#cluster/records.ts";
import type { Filling } from "#state/interface-addresses.ts";

/** For one answer: a cloud that many ask at once keeps all waiting, and each call there has a limit of its own. */
const ANSWER_LIMIT = 15 * MINUTE;
/** Characters of a line that makes no sense, as people are told it. */
const MAX_TOLD = 200;

/** A node's machine as the node itself described it, and what it had of ours. */
export interface NodeMachine {
  readonly node: string;
  /** Its `platform`, and who it is there. */
  readonly machine: Readonly<Record<string, string>>;
  readonly eniIDs: readonly string[];
  /** CIDR notation. */
  readonly blocks: readonly string[];
}

/** All can be repeated at any time, and throw `cloud-…` errors. */
export interface CloudHands {
  look(machine: NodeMachine, signal: AbortSignal): Promise<MachineState>;
  /** Takes away what the machine has of its node's addresses. What is still there is seen by the next look. */
  take(machine: NodeMachine, signal: AbortSignal): Promise<void>;
  /** Gives the machine the blocks, which nobody else may have by then. Throws `unsupported` where its cloud cannot. */
  give(machine: NodeMachine, signal: AbortSignal): Promise<void>;
}

/** Where addresses come and go with nothing else (Volcengine). */
export interface FillingHands {
  /** Answers which addresses the interface has then. Throws `cloud-…` errors. */
  fill(machine: NodeMachine, filling: Filling, signal: AbortSignal): Promise<readonly string[]>;
}

interface MetadataClient {
  /** The instance ID of the machine that asks, from the metadata server of that cloud. Throws where none answers. */
  identify(platform: string, signal: AbortSignal): Promise<string | undefined>;
}

/** One line of JSON each, from the worker's standard input and to its standard output. */
export const questionSchema = z.object({
  id: z.number(),
  ask: z.enum(["look", "take", "give", "fill", "identify"]),
  about: z.object({
    node: z.string(),
    machine: z.record(z.string(), z.string()),
    eniIDs: z.array(z.string()),
    blocks: z.array(z.string()),
  }),
  filling: z.optional(z.object({ eniID: z.string(), addresses: z.number(), token: z.string() })),
});
export type WorkerQuestion = z.infer<typeof questionSchema>;
const stateSchema = z.object({
  state: z.enum(["running", "stopped", "absent"]),
  holds: z.array(z.string()),
  room: z.optional(z.number()),
});
const answerSchema = z.object({
  id: z.number(),
  said: z.optional(stateSchema),
  instance: z.optional(z.string()),
  addresses: z.optional(z.array(z.string())),
  failed: z.optional(z.object({ code: z.enum(errorCodes), message: z.string(), hint: z.string() })),
});
export type WorkerAnswer = z.infer<typeof answerSchema>;

type Answered = (answer: WorkerAnswer) => void;

/** This program, as it was started. */
const ownWorker = (): readonly [string, ...string[]] => [
  process.execPath,
  ...process.execArgv,
  process.argv[1] ?? "",
  "cloud-worker",
];

/** The worker begins with the first question, and anew after it has died or was ended, as one that is silent for too long. */
export function openCloudHands(
  command = ownWorker(),
  answerLimit = ANSWER_LIMIT,
): CloudHands & FillingHands & MetadataClient & Disposable {
  const waiting = new Map<number, Answered>();
  let worker: ChildProcess | undefined;
  let last = 0;

  function start(): ChildProcess {
    const [program, ...words] = command;
    const child = spawn(program, words, { stdio: ["pipe", "pipe", "inherit"] });
    const end = (reason: string): void => {
      if (worker !== child) return;
      worker = undefined;
      const failed = { code: "cloud-unavailable", message: reason, hint: "" } as const;
      for (const [id, answered] of waiting) answered({ id, failed });
      waiting.clear();
    };
    child.once("error", ({ message }) => end(`the cloud worker does not start: ${message}`));
    child.once("exit", (code, name) => end(`the cloud worker has ended (${code ?? name})`));
    // A worker that dies is told by its end.
    child.stdin.on("error", () => undefined);
    createInterface(child.stdout).on("line", (line) => {
      const read = readAs(answerSchema, line);
      if ("value" in read) {
        waiting.get(read.value.id)?.(read.value);
        return;
      }
      end(`the cloud worker sent an invalid answer: ${line.slice(0, MAX_TOLD)}`);
      child.kill("SIGKILL");
    });
    return child;
  }

  async function ask(
    what: WorkerQuestion["ask"],
    about: NodeMachine,
    signal: AbortSignal,
    filling?: Filling,
  ) {
    signal.throwIfAborted();
    const id = ++last;
    const { promise, resolve } = Promise.withResolvers<WorkerAnswer>();
    const stop = () =>
      resolve({ id, failed: { code: "cloud-unavailable", message: "it was stopped", hint: "" } });
    signal.addEventListener("abort", stop, { once: true });
    waiting.set(id, resolve);
    const asked = (worker ??= start());
    asked.stdin?.write(`${JSON.stringify({ id, ask: what, about, filling })}\n`);
    const timer = setTimeout(() => asked.kill("SIGKILL"), answerLimit);
    const answer = await promise;
    clearTimeout(timer);
    signal.removeEventListener("abort", stop);
    waiting.delete(id);
    const { failed } = answer;
    if (failed !== undefined) throw new BrokerError(failed.code, failed.message, failed);
    return answer;
  }

  return {
    async look(about, signal) {
      const { said } = await ask("look", about, signal);
      if (said !== undefined) return said;
      throw new BrokerError(
        "cloud-unavailable",
        "the cloud worker did not report the machine's state",
      );
    },
    async identify(platform, signal) {
      const about = { node: "", machine: { platform }, eniIDs: [], blocks: [] };
      return (await ask("identify", about, signal)).instance;
    },
    take: async (about, signal) => void (await ask("take", about, signal)),
    give: async (about, signal) => void (await ask("give", about, signal)),
    fill: async (about, filling, signal) =>
      (await ask("fill", about, signal, filling)).addresses ?? [],
    [Symbol.dispose]() {
      // While it is at work it takes a signal for a wish, and goes on as long as it may be asked.
      worker?.stdin?.end();
      worker?.kill();
    },
  };
}
