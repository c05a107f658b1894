// Who is known by a bearer token. Only hashes are kept: whoever reads the file cannot act in anybody's name.

import { hash, randomBytes } from "node:crypto";
import { BrokerError } from "#core/errors.ts";
import type { Caller } from "./caller.ts";
import { isProject } from "./roles.ts";

export type Known = Pick<Caller, "user" | "role" | "project">;

/** SHA-256 of a token, as `sha256sum` prints it. */
export const hashOf = (token: string): string => hash("sha256", token);

export class TokenBook {
  /** Entries lie under a name that only this process can compute: how long a search takes tells nothing of a hash. */
  readonly #salt = randomBytes(32).toString("hex");
  readonly #entries: ReadonlyMap<string, Known>;

  constructor(entries: readonly (readonly [hash: string, known: Known])[]) {
    this.#entries = new Map(entries.map(([key, known]) => [this.#nameOf(key), known]));
  }

  find(token: string): Known | undefined {
    return this.#entries.get(this.#nameOf(hashOf(token)));
  }

  #nameOf(key: string): string {
    return hash("sha256", this.#salt + key);
  }
}

/** Invalid lines that one message names. */
const MAX_REPORTED = 10;

/**
 * A line is `hash user role project`; an operator has no project, a reader may do without. A word that begins with # starts a
 * comment. Invalid lines are skipped and reported by number, never by content: they may hold a secret.
 */
export function parseTokens(
  text: string,
  path: string,
  report: (error: BrokerError) => void,
): (readonly [string, Known])[] {
  const entries: (readonly [string, Known])[] = [];
  const faults: string[] = [];
  for (const [index, line] of text.split("\n").entries()) {
    const content = line.replace(/(^|\s)#.*/s, "").trim();
    if (content === "") continue;
    const entry = entryOf(content.split(/\s+/));
    if (typeof entry === "string") faults.push(`line ${index + 1}: ${entry}`);
    else entries.push(entry);
  }
  if (faults.length > 0)
    report(
      new BrokerError(
        "invalid-config",
        `${path}, ${faults.slice(0, MAX_REPORTED).join("; ")} (lines skipped: ${faults.length})`,
        {
          hint: "write the token's SHA-256, the user, the role and, for a tenant, the project (docs/pools-teams.md)",
        },
      ),
    );
  return entries;
}

function entryOf(words: readonly string[]): readonly [string, Known] | string {
  const [hash = "", user = "", role, project] = words;
  if (!/^[0-9a-f]{64}$/i.test(hash)) return "the first word is not a SHA-256 in hexadecimal";
  if (user === "") return "no user is named";
  if (words.length > 4) return "it has more than four words";
  if (role !== "operator" && role !== "tenant" && role !== "reader")
    return "the third word is not operator, tenant or reader";
  if (role === "operator" && project !== undefined) return "an operator cannot have a project";
  if (role === "tenant" && project === undefined) return "a tenant's project is missing";
  if (project !== undefined && !isProject(project)) return "the project name is invalid";
  return [hash.toLowerCase(), { user, role, project }];
}
