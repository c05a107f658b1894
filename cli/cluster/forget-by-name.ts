// cocoon-net node forget: says what a node would lose, in its cloud too, and asks whether its machine is off.

import type { Command } from "commander";
import { formatPrefix } from "#core/address/prefix.ts";
import type { MachineState } from "#core/cluster/reclaim.ts";
import { BrokerError, inWords } from "#core/errors.ts";
import { type Leaving, planForgetting } from "#cluster/forget-node.ts";
import { type CloudHands, type NodeMachine, openCloudHands } from "#cluster/reclaim/cloud-hands.ts";
import { freeByHand } from "#cluster/reclaim/free-by-hand.ts";
import { requireConsent } from "#cli/consent.ts";
import type { Context } from "#cli/context.ts";
import { showAnswer } from "#cli/output.ts";
import { planInWords } from "#cli/plan-text.ts";
import { warnOfMovedVms } from "./moved-vms.ts";
import { noteWaiting, waitingAddresses } from "./waiting-vms.ts";

export interface ForgetOptions {
  readonly confirmPoweredOff?: boolean;
  /** False with `--no-cloud`. */
  readonly cloud?: boolean;
  readonly dryRun?: boolean;
}

export async function forgetByName(
  context: Context,
  command: Command,
  name: string,
  { confirmPoweredOff = false, cloud = true, dryRun = false }: ForgetOptions,
): Promise<void> {
  const { terminal } = context;
  const [, node = "", epoch] = /^([^@]+)(?:@([1-9][0-9]{0,8}))?$/.exec(name) ?? [];
  if (node === "")
    throw new BrokerError("invalid-request", `${name} names no node`, {
      hint: "write its name, or NODE@EPOCH as in cocoon-net nodes --output wide",
    });
  const central = await context.store(await context.config(command));
  await using _store = central.store;
  using hands = openCloudHands();
  const { leaving, machine } = await terminal.progress(
    `reading the blocks of ${node}`,
    async () => {
      const plan = await planForgetting(
        central,
        node,
        epoch === undefined ? undefined : Number(epoch),
      );
      return { leaving: plan, machine: cloud ? plan.machine : undefined };
    },
  );
  const there = machine && (await lookAt(context, hands, machine));
  const { addresses } = leaving;
  const blocks = leaving.blocks.map(formatPrefix);
  const holds = there?.holds ?? [];
  const waiting = waitingAddresses(leaving.orphans ?? new Map());
  const data = {
    dryRun,
    node,
    epoch: leaving.epoch,
    blocks,
    addresses,
    cloud: holds,
    ...(waiting.length > 0 && { waiting }),
  };
  await showAnswer(context, command, data, () =>
    planInWords({
      dryRun,
      steps: [
        ...holds.map(
          (target) => ({ action: "remove", target, detail: `from ${node}'s machine` }) as const,
        ),
        ...leaving.inTransit.map(
          ({ ip, move }) =>
            ({
              action: cloud ? "remove" : "keep",
              target: `${ip}/32`,
              detail: `its move is unfinished; it may be attached to ${move.places.map((place) => place.node).join(" or ")}${cloud ? "" : ": detach it by hand"}`,
            }) as const,
        ),
        { action: "remove", target: nameOf(leaving), detail: freed(leaving) },
      ],
    }),
  );
  await warnOfMovedVms(terminal, central, node, leaving.epoch);
  noteWaiting(context, waiting);
  if (dryRun) return;
  await requireConsent(context, {
    yes: confirmPoweredOff,
    because: [`other nodes may get ${blocks.join(" ") || "its name"} at once`],
    question: `Is the machine ${node} permanently off?`,
    flag: "--confirm-powered-off",
  });
  await freeByHand({
    central,
    hands,
    leaving: cloud ? leaving : { ...leaving, inTransit: [] },
    machine: holds.length > 0 ? machine : undefined,
    progress: (text, work) => terminal.progress(text, work),
    signal: context.interrupted(),
  });
  terminal.err(`done: ${nameOf(leaving)} is forgotten\n`);
  for (const { ip, home } of leaving.strays)
    terminal.err(
      machine === undefined
        ? `${ip} returns to ${home}\n`
        : `next: cocoon-net move ${ip} --to ${home}\n`,
    );
}

/** Throws `not-confirmed` for a machine that runs, whatever a person says. */
async function lookAt(
  context: Context,
  hands: CloudHands,
  machine: NodeMachine,
): Promise<MachineState> {
  const state = await context.terminal
    .progress(`asking the cloud about ${machine.node}`, () =>
      hands.look(machine, context.interrupted()),
    )
    .catch((thrown: unknown) => {
      throw new BrokerError("cloud-unavailable", `its cloud was not asked: ${inWords(thrown)}`, {
        hint: "run this where the cloud can be reached; or pass --no-cloud and detach the machine's addresses by hand",
      });
    });
  if (state.state !== "running") return state;
  throw new BrokerError("not-confirmed", `the cloud reports that ${machine.node} is running`, {
    hint: "power the machine off first",
  });
}

const nameOf = ({ node, epoch }: Leaving): string => `${node} (epoch ${epoch})`;
const freed = ({ blocks, addresses }: Leaving): string =>
  blocks.length === 0
    ? "it has no block"
    : `frees ${blocks.map(formatPrefix).join(" ")} with ${addresses} addresses in use`;
