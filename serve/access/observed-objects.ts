// The port to the books as the API gets it: each change is told to the audit log, and what takes how long to the metrics.

import { BoundedMap } from "#core/bounded-map.ts";
import { BrokerError } from "#core/errors.ts";
import type { Answer, Change, Identity, Objects, Request } from "#serve/objects.ts";
import type { Audit } from "./audit.ts";
import type { ServerMetrics } from "./metrics.ts";

/** Changes asked for of which no watcher has heard yet; older ones are forgotten. */
const MAX_UNHEARD = 1_024;

export function observeObjects(
  objects: Objects,
  { audit, metrics, clock }: { audit: Audit; metrics: ServerMetrics; clock: () => number },
): Objects {
  /** When a change of the object was asked for. */
  const unheard = new BoundedMap<string, number>(MAX_UNHEARD);

  async function submit(request: Request): Promise<Answer> {
    if (request.dryRun === true) return objects.submit(request);
    const began = clock();
    const key = keyOf(request.identity);
    unheard.set(key, began);
    try {
      const answer = await objects.submit(request);
      metrics.submitted(request, answer, clock() - began);
      if ("item" in answer && answer.made === true) audit.changed(request, answer);
      else unheard.delete(key);
      return answer;
    } catch (error) {
      metrics.submitted(request, undefined, clock() - began);
      if (error instanceof BrokerError && error.code === "outcome-unknown")
        audit.changed(request, undefined);
      throw error;
    }
  }

  async function* watch(...of: Parameters<Objects["watch"]>): ReturnType<Objects["watch"]> {
    for await (const changes of objects.watch(...of)) {
      if (changes !== "expired" && unheard.size > 0) for (const change of changes) hear(change);
      yield changes;
    }
  }

  function hear({ before, after }: Change): void {
    const item = after ?? before;
    if (item === undefined) return;
    const key = keyOf(item);
    const began = unheard.get(key);
    if (began === undefined) return;
    unheard.delete(key);
    metrics.watched(clock() - began);
  }

  return {
    submit,
    watch,
    fresh: () => objects.fresh(),
    find: (identity) => objects.find(identity),
    list: (kind) => objects.list(kind),
    [Symbol.asyncDispose]: () => objects[Symbol.asyncDispose](),
  };
}

const keyOf = ({ kind, project, namespace, name }: Identity): string =>
  `${kind}/${project}/${namespace}/${name}`;
