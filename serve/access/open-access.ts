// All that stands between the sockets and the API, joined.

import { join } from "node:path";
import { createEventStreams } from "#api/event-stream.ts";
import type { BrokerError } from "#core/errors.ts";
import type { Objects } from "#serve/objects.ts";
import { makeFolder } from "#state/replace-file.ts";
import { Admission } from "./admission.ts";
import { openAuditFile } from "./audit-file.ts";
import { type Audit, createAudit } from "./audit.ts";
import { type FrontParts, type Handler, createFront } from "./front.ts";
import { MAX_STRANGERS } from "./limits.ts";
import { startListeners } from "./listeners.ts";
import { createServerMetrics } from "./metrics.ts";
import { observeObjects } from "./observed-objects.ts";
import { OpenRequests } from "./open-requests.ts";
import { createReadiness } from "./readiness.ts";
import type { TrustSettings } from "./read-trust.ts";
import { Strangers } from "./strangers.ts";
import { keepTrust } from "./trust.ts";

export const AUDIT_FILE = "audit.jsonl";

export interface AccessOptions {
  readonly trust: TrustSettings;
  readonly socket: string;
  readonly tls: { readonly host: string; readonly port: number } | undefined;
  readonly objects: Objects;
  /** Makes the API on top of the objects, which are observed; the signal aborts when watches have to end. */
  readonly api: (objects: Objects, ending: AbortSignal) => Handler;
  readonly askedBy: FrontParts["askedBy"];
  readonly now: () => number;
  readonly tell: (text: string) => void;
  readonly trouble: (error: BrokerError) => void;
}

export interface Access extends AsyncDisposable {
  /** Undefined where there is no TLS. */
  readonly port: number | undefined;
  readonly audit: Audit;
  /** Reads tokens, authorities and certificates again. */
  reload(): Promise<void>;
}

/** Serves until it is disposed of; then every request that came is answered, and every change told, before it resolves. */
export async function openAccess(options: AccessOptions): Promise<Access> {
  const { objects, now, trouble } = options;
  const { folder } = options.trust;
  await using opening = new AsyncDisposableStack();
  makeFolder(folder);
  const audit = createAudit(opening.use(openAuditFile(join(folder, AUDIT_FILE), trouble)), now);
  const steady = () => performance.now();
  const strangers = new Strangers(MAX_STRANGERS);
  const admission = new Admission(steady);
  const metrics = createServerMetrics(() => ({
    ...admission.counts,
    pools: objects.list("pools").items,
  }));
  const ending = new AbortController();
  const events = createEventStreams(audit);
  const requests = new OpenRequests();
  const trust = opening.use(
    await keepTrust(options.trust, options, {
      secure: (changed) => listeners.secure(changed),
      reloaded: ({ credentials }) => requests.endRevoked(credentials, now()),
    }),
  );
  const listener = createFront({
    credentials: () => trust.current().credentials,
    strangers,
    requests,
    admission,
    metrics,
    events,
    unready: createReadiness(() => objects.fresh(), ending.signal),
    api: options.api(observeObjects(objects, { audit, metrics, clock: steady }), ending.signal),
    askedBy: options.askedBy,
    clock: { now, steady },
    trouble,
  });
  const listeners = opening.use(
    await startListeners({ ...options, trust: trust.current(), strangers, listener }),
  );
  opening.defer(async () => {
    ending.abort();
    events.close();
    await listeners.drain();
  });
  const all = opening.move();
  return {
    port: listeners.port,
    audit,
    reload: () => trust.reload(),
    [Symbol.asyncDispose]: () => all.disposeAsync(),
  };
}
