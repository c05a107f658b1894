// When DHCP requests count as lost between the bridge and the broker.

import { expect, test } from "vitest";
import { createLostRequests } from "#broker/guards/lost-requests.ts";
import { Health } from "#broker/telemetry/health.ts";
import { SECOND } from "#core/time.ts";
import { manualTimer } from "#test/kit/manual-timer.ts";

const LOST =
  "DHCP requests do not reach the broker: they reach cni0, and no firewall rule that drops them was found; look for a filter on the bridge that drops them, such as a tc or BPF program";

/** Plays what arrives and what is received between two looks; answers with the warnings after each. */
async function warningsAfter(
  steps: readonly { readonly arrived: number; readonly received: number }[],
): Promise<string[][]> {
  const timer = manualTimer();
  const stop = new AbortController();
  const health = new Health();
  const counters = { arrived: 0, received: 0, sent: 0, unsent: 0, reopened: 0 };
  const task = createLostRequests(
    {
      bridge: "cni0",
      socket: { counters: () => ({ ...counters }) },
      findBlocked: async () => undefined,
      health,
      log: { warn: () => undefined },
      trouble: (_about, error) => expect.unreachable(error?.message),
    },
    timer,
  );
  const running = task.run(stop.signal);
  await timer.pass(SECOND);
  const warnings: string[][] = [];
  for (const { arrived, received } of steps) {
    counters.arrived += arrived;
    counters.received += received;
    await timer.pass(10 * SECOND);
    warnings.push(health.warnings());
  }
  stop.abort();
  await running;
  return warnings;
}

test("requests that nobody receives are lost, until one is received", async () => {
  const steps = [
    { arrived: 1, received: 0 },
    { arrived: 1, received: 0 },
    { arrived: 1, received: 1 },
  ];
  expect(await warningsAfter(steps)).toEqual([[LOST], [LOST], []]);
});

test("no warning while they are received, nor for long when none comes", async () => {
  const steps = [
    { arrived: 3, received: 3 },
    { arrived: 0, received: 0 },
    { arrived: 1, received: 0 },
    { arrived: 0, received: 0 },
  ];
  expect(await warningsAfter(steps)).toEqual([[], [], [LOST], []]);
});
