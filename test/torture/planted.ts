// Bugs to plant, one at a time: each is a small change of the source that a careless hand could have made. Here the broker's.

export interface Edit {
  readonly file: string;
  /** Must be there exactly once. */
  readonly find: string;
  readonly put: string;
}

export interface Planted {
  readonly bug: string;
  /** The message of the rule that the bug breaks. Any other failure does not count. */
  readonly reportedAs: RegExp;
  readonly edits: readonly Edit[];
}

export const edit = (file: string, find: string, put: string): Edit => ({ file, find, put });

/** A lease, a release or a cooling address was confirmed, and is gone after a restart. */
export const LOST_WRITE =
  /and the ledger has|(is released|address back) and holds|ms after it was given back|had cooled longer/;

export const plantedInBroker: readonly Planted[] = [
  {
    bug: "no sync: the ledger's writes are left to the page cache",
    reportedAs: LOST_WRITE,
    edits: [
      edit(
        "broker/stores/ledger-store.ts",
        "    ...options,\n",
        '    ...options,\n    durability: "relaxed",\n',
      ),
    ],
  },
  {
    bug: "reply before commit",
    reportedAs: /before its route stood/,
    edits: [
      edit(
        "broker/leasing/writer.ts",
        "if (changes.length > 0 && !(await this.#persist(",
        "for (const { waiting, decision } of decided) waiting.resolve(decision.outcome);\n    if (changes.length > 0 && !(await this.#persist(",
      ),
    ],
  },
  {
    bug: "answers wait for their routes but not for the commit",
    reportedAs: /after a refused commit/,
    edits: [
      edit(
        "broker/leasing/effect-handlers.ts",
        "persist: (_cause, changes) => ports.store.commit(changes),",
        "persist: (_cause, changes) => {\n      void ports.store.commit(changes).catch(() => undefined);\n      return Promise.resolve();\n    },",
      ),
    ],
  },
  {
    bug: "a failed commit is not undone in memory",
    reportedAs: /after a refused commit/,
    edits: [edit("broker/leasing/writer.ts", "this.ledger.undo(inverses);", "void inverses;")],
  },
  {
    bug: "forgotten cooling: a restart lets every address cool no longer",
    reportedAs: /ms after it was given back/,
    edits: [
      edit(
        "broker/leasing/recovery.ts",
        "records.filter((record) => !isOrderless(record))",
        'records.filter((record) => !isOrderless(record) && (record.kind !== "lease" || record.lease.state !== "cooling"))',
      ),
    ],
  },
  {
    bug: "neighbour kept beside a deleted route",
    reportedAs: /the neighbour \S+ is nobody's/,
    edits: [
      edit(
        "broker/linux/route-table.ts",
        "mac === undefined ? deleteNeighbour(ip, link)",
        'mac === undefined ? change.op === "add" ? deleteNeighbour(ip, link) : deleteRoute(ip, link)',
      ),
    ],
  },
  {
    bug: "a spooled release is removed before it is made",
    reportedAs: /was told that it is released and holds/,
    edits: [
      edit(
        "broker/leasing/spool-drain.ts",
        "if (body === undefined || !(await release(body))) {",
        'await effects.unspool(["DEL"], () => spool.remove(name));\n  if (body === undefined || !(await release(body))) {',
      ),
    ],
  },
  {
    bug: "a repair leaves the routes as they are",
    reportedAs: /fsck left .*route-missing/,
    edits: [
      edit(
        "broker/reconcile/fsck.ts",
        "routes: () => resyncRoutes(options.leasing.ledger, options.routes),",
        "routes: async () => void resyncRoutes,",
      ),
    ],
  },
  {
    bug: "answers wait for the commit but not for their routes",
    reportedAs: /before its route stood/,
    edits: [
      edit(
        "broker/leasing/after-commit.ts",
        "const results = await answered;",
        "const results: readonly undefined[] = [];\n    void answered;",
      ),
    ],
  },
  {
    bug: "of two changes of one record in a group the disk keeps the first",
    reportedAs: LOST_WRITE,
    edits: [
      edit(
        "broker/leasing/writer.ts",
        "new Map<RecordKey, Change>();\n  for (const change of changes)",
        "new Map<RecordKey, Change>();\n  for (const change of changes.toReversed())",
      ),
    ],
  },
  {
    bug: "a spooled release is removed although it could not be made",
    reportedAs: /was told that it is released and holds/,
    edits: [
      edit(
        "broker/leasing/spool-drain.ts",
        "!(await release(body))) {",
        "!(await release(body).catch(() => true))) {",
      ),
    ],
  },
  {
    bug: "a spooled DEL counts as begun when it is read",
    reportedAs: /was promised .* and the ledger has/,
    edits: [
      edit(
        "broker/start/assemble.ts",
        "detach(leasing, request)",
        "detach(leasing, { ...request, stamp: { bootId: options.bootId, boottime: String(2n ** 62n) } })",
      ),
    ],
  },
];
