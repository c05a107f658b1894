// The real broker, composed as it ships, that kills itself on either side of one effect when it is told to.

import { flushCompileCache } from "node:module";
import { kill, pid } from "node:process";
import { systemClock } from "#service/system-clock.ts";
import type { Cause, Effects } from "#broker/leasing/effect-handlers.ts";
import { loadConfig } from "#config/load.ts";
import { runDaemon } from "#broker/main.ts";
import { type EffectKind, effectsOf } from "#core/decide/effects.ts";
import { concernsLease } from "#core/ledger/record.ts";
import type { Clock } from "#core/ports.ts";
import { CONTROL_VARIABLE, noteStray, readOrders, sayLastWords } from "./daemon-control.ts";
import { type CrashPoint, nameOf } from "./crash-points.ts";

const folder = process.env[CONTROL_VARIABLE] ?? "";

const clock: Clock = {
  now() {
    const { ahead, step } = readOrders(folder);
    return systemClock.now() + ahead + step;
  },
  boottime: () => systemClock.boottime() + readOrders(folder).ahead,
};

function decorate(plain: Effects): Effects {
  return {
    // Commits without a lease in them, as the mirror's own note of its digest, are no effect of the verb that is meant.
    persist: (cause, changes) =>
      changes.some(concernsLease) || cause.includes("RESERVE")
        ? around("persist", cause, () => plain.persist(cause, changes))
        : plain.persist(cause, changes),
    block: (cause, pairs) => aroundSync("block", cause, () => plain.block(cause, pairs)),
    guard: (cause, changes) => aroundSync("guard", cause, () => plain.guard(cause, changes)),
    route: (cause, changes) => around("route", cause, () => plain.route(cause, changes)),
    reply: (cause, send) => around("reply", cause, () => plain.reply(cause, send)),
    mirror: (cause, entries) => around("mirror", cause, () => plain.mirror(cause, entries)),
    unspool: (cause, remove) => around("unspool", cause, () => plain.unspool(cause, remove)),
  };
}

async function around<Result>(
  kind: EffectKind,
  cause: Cause,
  effect: () => Promise<Result>,
): Promise<Result> {
  dieAt("before", kind, cause);
  const result = await effect();
  dieAt("after", kind, cause);
  return result;
}

function aroundSync<Result>(kind: EffectKind, cause: Cause, effect: () => Result): Result {
  dieAt("before", kind, cause);
  const result = effect();
  dieAt("after", kind, cause);
  return result;
}

function dieAt(side: CrashPoint["side"], kind: EffectKind, cause: Cause): void {
  for (const verb of side === "before" ? cause : [])
    if (!effectsOf[verb].includes(kind)) noteStray(folder, `${kind} ${verb}`);
  const { point } = readOrders(folder);
  if (point === undefined) return;
  if (!cause.some((verb) => nameOf({ side, kind, verb }) === point)) return;
  sayLastWords(folder, point);
  // Node writes its compile cache only at a normal exit.
  flushCompileCache();
  kill(pid, "SIGKILL");
}

await runDaemon(loadConfig, { decorate, clock });
