// Lets equal parts of stored objects share memory. Most claims have the same spec, labels and managed fields as their neighbours.

import { RecentCache } from "#serve/recent-cache.ts";

/** Characters of keys in each cache. Equal values arrive close together, so a small cache finds most of them. */
const CAPACITY = 64 * 1_024;
const strings = new RecentCache<string, unknown>(CAPACITY);
const objects = new RecentCache<string, unknown>(CAPACITY);

/** Returns an equal value that was seen recently, or else this one. Takes freshly parsed JSON; the result must not be changed. */
export function intern<Value>(value: Value): Value {
  const isString = typeof value === "string";
  if (!isString && (typeof value !== "object" || value === null)) return value;
  const cache = isString ? strings : objects;
  const key = isString ? value : JSON.stringify(value);
  const known = cache.get(key);
  if (known !== undefined) return known as Value;
  cache.set(key, isString ? value : internFields(value), key.length);
  return value;
}

/** Interns the fields, in place, of an object that is itself unique. */
export function internFields<Value extends object>(object: Value): Value {
  for (const field in object) object[field] = intern(object[field]);
  return object;
}
