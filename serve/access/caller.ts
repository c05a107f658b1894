// Who asks, and what he may see.

import { mayUse } from "#core/ipam/visibility.ts";
import type { Item } from "#serve/objects.ts";

export interface Caller {
  readonly user: string;
  readonly groups: readonly string[];
  /** Where the request came from: an IP address, or `socket`. */
  readonly address: string;
  /** Operators do everything; readers see what operators see, or with a project what its tenants see, and change nothing. */
  readonly role: "operator" | "tenant" | "reader";
  /** Undefined: of no project, and so of all. A tenant always has one. */
  readonly project: string | undefined;
  /** As an actor has it. */
  readonly takesAs?: string;
  /** Present if a Kubernetes API server forwarded the request: the rest of the user's identity there. */
  readonly forwarded?: {
    readonly uid?: string;
    readonly extra: Readonly<Record<string, readonly string[]>>;
  };
}

/** To everybody else the object does not exist. */
export function maySee({ project }: Caller, { kind, project: owner, object }: Item): boolean {
  if (project === undefined) return true;
  return kind === "pools" ? mayUse(project, owner, object.spec) : owner === project;
}
