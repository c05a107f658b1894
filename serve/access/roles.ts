// What a user may do by his groups, as a certificate or a Kubernetes API server tells them.

import * as z from "zod/mini";
import { objectName } from "#core/ipam/kinds/metadata.ts";
import type { Caller } from "./caller.ts";

/** The second is Kubernetes' own name for those whom nothing is refused. */
const OPERATORS = ["cocoon-net:operators", "system:masters"];
const READERS = "cocoon-net:readers";
/** Followed by the project's name. */
const PROJECT = "cocoon-net:project:";
/**
 * Users by whom Kubernetes deletes what is in a namespace, and what belongs to something that is gone. What they do not find here
 * they take to be gone.
 */
export const CONTROLLERS: ReadonlySet<string> = new Set([
  "system:serviceaccount:kube-system:namespace-controller",
  "system:serviceaccount:kube-system:generic-garbage-collector",
  "system:kube-controller-manager",
]);
/** No project can have this name: who has it sees only what everybody may use. */
export const NO_PROJECT = ":none";

export type Rights = Pick<Caller, "role" | "project" | "takesAs">;
export const operator: Rights = { role: "operator", project: undefined };

/**
 * `named`: the project on whose behalf somebody else vouches for the user. It binds operators too: whoever acts within a project
 * is told of no other. A user of whom nothing is known reads, and finds next to nothing.
 */
export function rightsOf(groups: readonly string[], named?: string): Rights {
  const project = projectOf(
    named === undefined
      ? groups
          .filter((group) => group.startsWith(PROJECT))
          .map((group) => group.slice(PROJECT.length))
      : [named],
  );
  if (project === undefined && groups.some((group) => OPERATORS.includes(group))) return operator;
  if (groups.includes(READERS)) return { role: "reader", project };
  if (project === undefined || project === NO_PROJECT)
    return { role: "reader", project: NO_PROJECT };
  return { role: "tenant", project };
}

/** Who is of two projects would have to say each time which one he means: he is of none. */
function projectOf(names: readonly string[]): string | undefined {
  if (names.length === 0) return undefined;
  const [name] = names;
  return names.length === 1 && isProject(name) ? name : NO_PROJECT;
}

export const isProject = (name: string | undefined): name is string =>
  z.safeParse(objectName, name).success;
