// Who changed what: told once the change is durable, to a file and to whoever follows the events.

import type { RecordedEvent } from "#api/contract.ts";
import type { EventSource } from "#api/event-stream.ts";
import { blockingFinalizers, isTerminating } from "#core/ipam/finalizers.ts";
import { isPending } from "#core/ipam/pending.ts";
import type { Granted, Request } from "#serve/objects.ts";
import type { AuditFile } from "./audit-file.ts";

/** Events kept in memory for those who begin to read. */
export const RECENT_EVENTS = 4_096;

/** What somebody asked for; `bind` is the server's own: a claim that waited has its pool. */
export interface Asked extends Pick<Request, "actor" | "identity"> {
  readonly verb: Request["verb"] | "bind";
}

/** Who did what nobody asked for. */
const ITSELF = "cocoon-net";

export interface Audit extends EventSource {
  /** `answer` undefined: nobody knows whether the change was made. */
  changed(asked: Asked, answer: Granted | undefined): void;
}

export function createAudit(file: Pick<AuditFile, "write">, now: () => number): Audit {
  const ring: RecordedEvent[] = [];
  let next = 0;
  const listeners = new Set<(event: RecordedEvent) => void>();
  return {
    changed(asked, answer) {
      const event = eventOf(asked, answer, now());
      file.write(JSON.stringify({ ...event, at: new Date(event.at).toISOString() }));
      ring[next] = event;
      next = (next + 1) % RECENT_EVENTS;
      for (const listener of listeners) listener(event);
    },
    subscribe(listener) {
      listeners.add(listener);
      return {
        recent: [...ring.slice(next), ...ring.slice(0, next)],
        end: () => listeners.delete(listener),
      };
    },
  };
}

const done = { create: "created", replace: "changed", delete: "deleted", bind: "bound" } as const;

/** What the request did. With finalizers a delete only marks the object, and the last update deletes it. */
function effectOf(verb: Asked["verb"], { item, replaced }: Granted): Asked["verb"] {
  if (verb === "delete" && blockingFinalizers(item).length > 0) return "replace";
  if (verb === "replace" && isTerminating(item) && item.version === replaced) return "delete";
  return verb === "bind" && isPending(item) ? "replace" : verb;
}

function eventOf(
  { verb: asked, identity, actor }: Asked,
  answer: Granted | undefined,
  at: number,
): RecordedEvent {
  const { kind, project, namespace, name } = identity;
  const verb = answer === undefined ? asked : effectOf(asked, answer);
  const status = answer?.item.object.status;
  const cidr = status !== undefined && "allocatedCIDR" in status ? status.allocatedCIDR : undefined;
  // What is undefined is left out of the JSON, and so must not be in the event either.
  const told = {
    name,
    namespace: namespace === "" ? undefined : namespace,
    project: project === "" ? undefined : project,
    cidr,
    user: actor.by?.user ?? ITSELF,
    from: actor.by?.address,
    was: answer?.replaced?.toString(),
    version: verb === "delete" ? undefined : answer?.item.version.toString(),
  };
  return {
    at,
    event: `${kind}.${answer === undefined ? `${verb}-unknown` : done[verb]}`,
    ...Object.fromEntries(Object.entries(told).filter(([, value]) => value !== undefined)),
  };
}
