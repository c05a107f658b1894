// cocoon-net cloud-worker: cloud work for machines that are dead, asked for on standard input by the reclaimer that started it.

import { Command } from "commander";
import type { Context } from "#cli/context.ts";

export const workerCommand = (context: Context): Command =>
  new Command("cloud-worker")
    .description("make the reclaimer's cloud calls; the reclaimer starts it")
    .action(async () => {
      const { serveQuestions } = await import("#cli/cluster/cloud-worker.ts");
      await serveQuestions(context);
    });
