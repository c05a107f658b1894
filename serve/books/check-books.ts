// What `cocoon-net pools check` says: entries that make no sense, and books that do not agree with themselves.

import { differences } from "#core/ipam/audit.ts";
import { unclaimedDifferences } from "#core/ipam/unclaimed-ranges.ts";
import type { Finding } from "#core/problems/finding.ts";
import type { View } from "./view.ts";

/** Lines of one answer. */
const MAX_FINDINGS = 1_000;

export function checkBooks({ books, nonsense }: View): readonly Finding[] {
  const unread = nonsense.entries().map(([key, { fault }]): Finding => ({
    check: key,
    state: "problem",
    detail: `the entry is invalid: ${fault}`,
    remedy:
      "correct it in the store, or delete it if its addresses are unused (docs/pools-operate.md)",
  }));
  const all = [...unclaimedDifferences(books), ...differences(books).take(MAX_FINDINGS)];
  const wrong = all.map(({ what, wrong: detail, remedy }): Finding => ({
    check: what,
    state: "problem",
    detail,
    remedy,
  }));
  const findings = [...unread.take(MAX_FINDINGS), ...wrong];
  if (findings.length > 0) return findings.slice(0, MAX_FINDINGS);
  const count = (kind: "pools" | "claims" | "allocations"): string =>
    `${books.all(kind).size} ${kind}`;
  const detail = `${count("pools")}, ${count("claims")} and ${count("allocations")} agree`;
  return [{ check: "books", state: "ok", detail, remedy: "" }];
}
