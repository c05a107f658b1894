// The reclaimer's hands: each line of standard input is a question about another machine, each line of standard output an answer.

import { createInterface } from "node:readline";
import { isCloud } from "#core/platforms.ts";
import { cloudEnvironment } from "#config/load.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import {
  type NodeMachine,
  type WorkerAnswer,
  type WorkerQuestion,
  questionSchema,
} from "#cluster/reclaim/cloud-hands.ts";
import { requireIdentity, withCloud } from "#provision/clouds.ts";
import type { RemoteAccess, RemoteMachine } from "#provision/remote-machine.ts";
import type { Context } from "#cli/context.ts";

/** Ends with its input, whatever is under way: whoever asked for it is gone, and another may want the opposite by now. */
export async function serveQuestions(context: Context): Promise<void> {
  const over = new AbortController();
  const signal = AbortSignal.any([context.interrupted(), over.signal]);
  const answer = (said: WorkerAnswer) => context.terminal.out(`${JSON.stringify(said)}\n`);
  const remote = remoteClouds();
  for await (const line of createInterface(process.stdin)) {
    const question = questionSchema.parse(JSON.parse(line));
    const { id } = question;
    void reply(question, remote, signal).then(answer, (thrown: unknown) => {
      const { code, message, hint } = toBrokerError(thrown);
      answer({ id, failed: { code, message, hint } });
    });
  }
  over.abort();
}

type Remote = (platform: string) => Promise<RemoteAccess>;

/** Each cloud is opened once: all that is asked of it keeps one pace. */
function remoteClouds(): Remote {
  const opened = new Map<string, Promise<RemoteAccess>>();
  return (platform) => {
    if (!isCloud(platform))
      throw new BrokerError("unsupported-platform", `${platform} is not a supported cloud`);
    const access =
      opened.get(platform) ??
      withCloud(platform, { environment: cloudEnvironment() }, async ({ remote }) => remote);
    opened.set(platform, access);
    return access;
  };
}

async function reply(
  { id, ask, about, filling }: WorkerQuestion,
  remote: Remote,
  signal: AbortSignal,
): Promise<WorkerAnswer> {
  const { platform = "" } = about.machine;
  if (ask === "identify" && isCloud(platform)) {
    const own = await withCloud(platform, { environment: cloudEnvironment() }, (cloud) =>
      requireIdentity(cloud, signal),
    );
    return { id, instance: own.instance };
  }
  const access = await remote(platform);
  const machine = remoteMachine(about);
  if (ask === "look") {
    const said = await access.look(machine, signal);
    return { id, said: { ...said, holds: [...said.holds] } };
  }
  if (ask === "take" || ask === "give") {
    await access[ask](machine, signal);
    return { id };
  }
  if (access.fill === undefined || filling === undefined)
    throw new BrokerError("unsupported", "this cloud gives no addresses to single interfaces");
  return { id, addresses: [...(await access.fill(machine, filling, signal))] };
}

/** As provisioning knows machines. */
export function remoteMachine({ machine, ...about }: NodeMachine): RemoteMachine {
  const { platform: _, instance = "", subnetID = "", aliasRangeName = "", ...rest } = machine;
  return { ...about, identity: { ...rest, instance }, subnetID, rangeName: aliasRangeName };
}
