// cocoon-net claim: a block or an address of a pool, in one call.

import type { Command } from "commander";
import { apiVersionOf, claims } from "#api/served-kinds.ts";
import type { Context } from "#cli/context.ts";
import { showAnswer } from "#cli/output.ts";
import { connect } from "./connect.ts";
import { blockOf, forPrograms } from "./object-text.ts";

export interface ClaimOptions {
  readonly length?: number;
  readonly address?: string;
  readonly name?: string;
  readonly namespace: string;
}

export async function claimBlock(context: Context, command: Command, pool: string): Promise<void> {
  const { length, address, name, namespace } = command.opts<ClaimOptions>();
  const client = await connect(context, command);
  const claim = {
    apiVersion: apiVersionOf(claims),
    kind: claims.kind,
    metadata: name === undefined ? { generateName: `${pool}-` } : { name },
    spec: { poolRef: { name: pool }, prefixLength: length, address },
  };
  const made = await context.terminal.progress(`claiming from ${pool}`, () =>
    client.create({ kind: claims, namespace }, claim),
  );
  const block = blockOf(made);
  // Scripts take the block from the first word.
  await showAnswer(context, command, forPrograms(made), () =>
    context.terminal.screen === undefined
      ? `${block ?? "nothing yet"} of ${pool} is claim ${made.metadata.name}\n`
      : `claim ${made.metadata.name} has ${block ?? "no block yet"} from ${pool}\n`,
  );
}
