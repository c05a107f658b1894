// The daemon as a process: the phases of its start, its signals and its end.

import { BrokerError, toBrokerError } from "#core/errors.ts";
import { type Host, type Overrides, open, reloadSettings } from "#broker/start/open.ts";
import { recover } from "#broker/start/recover.ts";
import { serve } from "#broker/start/serve.ts";
import { setUp } from "#broker/start/set-up.ts";
import type { Config } from "#config/load.ts";

/** How long an orderly end may take before the process goes anyway, in milliseconds. */
const STOP_LIMIT = 5_000;

/**
 * Runs the broker until SIGTERM or SIGINT; SIGHUP has it read its settings anew, once it has started. Throws a BrokerError when
 * it cannot start or a part of it failed.
 */
export async function runDaemon(
  readConfig: () => Promise<Config>,
  overrides: Overrides = {},
): Promise<void> {
  const controller = new AbortController();
  const { signal } = controller;
  /** It needs every task, so it comes before they end. */
  let handOverDeparted: (() => Promise<void>) | undefined;
  const abort = () => controller.abort(stopping());
  const stop = () => void (handOverDeparted?.().then(abort, abort) ?? abort());
  process.once("SIGTERM", stop).once("SIGINT", stop);
  const started = Promise.withResolvers<Host>();
  const reload = ({ served }: Host) => reloadSettings(served, readConfig);
  process.on("SIGHUP", () => void started.promise.then(reload));
  // A step of the start that waits for others does not hold up the end: whatever was answered is on disk.
  signal.addEventListener("abort", leaveSoon, { once: true });
  try {
    await using opened = new AsyncDisposableStack();
    const host = await open(await readConfig(), overrides, signal, opened);
    signal.throwIfAborted();
    await recover(host);
    signal.throwIfAborted();
    const node = await setUp(host);
    opened.defer(() => handOver(host));
    handOverDeparted = node.cluster.membership?.moving.handOverDeparted;
    started.resolve(host);
    signal.removeEventListener("abort", leaveSoon);
    await serve(host, node);
  } catch (thrown) {
    if (signal.aborted && thrown === signal.reason) return;
    throw toBrokerError(thrown);
  } finally {
    leaveSoon();
  }
}

/** Leaves the lease file and the neighbour entries ready for whichever program serves the node next. */
async function handOver({ services: { mirroring, trouble }, routes }: Host): Promise<void> {
  // The clock may have been set a moment ago.
  mirroring.touch(["SWEEP"]);
  await mirroring.flush().catch((error: Error) => trouble({ kind: "mirror" }, error));
  await routes.leave().catch((error: Error) => trouble({ kind: "route-resync" }, error));
}

/** Whatever still holds the loop open must not keep a service from stopping. */
const leaveSoon = () => void setTimeout(() => process.exit(), STOP_LIMIT).unref();

/** What is told to those whose request was under way. */
const stopping = (): BrokerError =>
  new BrokerError("not-ready", "the broker is stopping", { hint: "try again when it runs" });
