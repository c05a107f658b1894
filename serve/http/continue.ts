// Where the next page of a list begins, as a word that clients send back. It holds no more than what they have seen.

import * as z from "zod/mini";
import { parseJson } from "#core/parse-json.ts";
import type { Resource } from "./resources.ts";
import { badRequest } from "./status.ts";

export interface Position {
  /** Of the first page. */
  readonly version: string;
  readonly after: { readonly project: string; readonly namespace: string; readonly name: string };
}

const MAX_TOKEN = 2_048;
const word = z.string().check(z.maxLength(MAX_TOKEN));
const tokenSchema = z.tuple([word, z.string().check(z.regex(/^\d{1,30}$/)), word, word, word]);

export function writeContinue({ plural }: Resource, { version, after }: Position): string {
  const token = [plural, version, after.project, after.namespace, after.name];
  return Buffer.from(JSON.stringify(token)).toString("base64url");
}

/** Whoever makes one up gets a list that begins elsewhere, of what he sees anyway. */
export function readContinue(token: string | null, { plural }: Resource): Position | undefined {
  if (token === null || token === "") return undefined;
  const parsed = z.safeParse(tokenSchema, contentOf(token));
  if (!parsed.success || parsed.data[0] !== plural)
    throw badRequest("the continue token is not valid for this list");
  const [, version, project, namespace, name] = parsed.data;
  return { version, after: { project, namespace, name } };
}

const contentOf = (token: string): unknown =>
  token.length > MAX_TOKEN
    ? undefined
    : parseJson(Buffer.from(token, "base64url").toString("utf8"));
