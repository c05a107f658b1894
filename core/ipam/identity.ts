// Where an object is found, and the object in its place.

import type { Kind, ObjectOf } from "./objects.ts";

/** Names are unique within a project. */
export interface Identity<Of extends Kind = Kind> {
  readonly kind: Of;
  /** Whose it is; empty: the platform's own. */
  readonly project: string;
  /** Empty where the kind has none. */
  readonly namespace: string;
  readonly name: string;
}

export type Placed<Of extends Kind = Kind> = {
  [One in Of]: Identity<One> & {
    readonly object: ObjectOf[One];
    /** The key of the pool that an allocation or a child pool has its block of. */
    readonly from?: string | undefined;
    /** Of the request that made it: whoever repeats that one means this object. */
    readonly requestId?: string | undefined;
    /** An operator created this pending object, so it is bound with an operator's rights. */
    readonly byOperator?: true | undefined;
  };
}[Of];

/** Puts the object in its place; without one, nothing is there any more. */
export type Change =
  | Placed
  | (Identity & { readonly object?: undefined; readonly from?: undefined });

/** The platform's own project in keys, where an empty word would be none. */
export const PLATFORM = "-";

/** Unlike that of any other object; behind the store's root it is the object's key there too. */
export function keyOf({ kind, project, namespace, name }: Identity): string {
  const place = namespace === "" ? name : `${namespace}/${name}`;
  // `join` makes one flat string. A template would keep all its parts in memory with each key.
  return [
    kind === "allocations" ? "allocs" : kind,
    project === "" ? PLATFORM : project,
    place,
  ].join("/");
}

export const poolAt = (project: string, name: string): Identity<"pools"> => ({
  kind: "pools",
  project,
  namespace: "",
  name,
});
