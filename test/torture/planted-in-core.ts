// Bugs to plant in the decisions and in the ledger.

import { type Planted, edit } from "./planted.ts";

export const plantedInCore: readonly Planted[] = [
  {
    bug: "release by name: a DEL frees every interface of the container",
    reportedAs: /was promised .* and the ledger has/,
    edits: [
      edit(
        "core/decide/detach.ts",
        "const own = ledger.heldByContainer(owner);",
        "const own = [...ledger.leases()].filter(isOfContainer).filter((lease) => lease.owner.containerId === containerId);",
      ),
    ],
  },
  {
    bug: "release without sequence number",
    reportedAs: /was promised .* and the ledger has/,
    edits: [
      edit(
        "core/decide/detach.ts",
        "if (lease === undefined || lease.sequence !== request.sequence)",
        "if (lease === undefined)",
      ),
    ],
  },
  {
    bug: "a late DEL frees what is newer than itself",
    reportedAs: /was promised .* and the ledger has/,
    edits: [
      edit(
        "core/decide/detach.ts",
        "isOlder(lease.attachment.stamp, stamp, moment.bootId);",
        "isOlder(stamp, stamp, moment.bootId) || lease.attachment !== undefined;",
      ),
    ],
  },
  {
    bug: "missing tombstone",
    reportedAs: /a late ADD .* was answered/,
    edits: [
      edit(
        "core/decide/detach.ts",
        "draft.changes.push(...bury(ledger, keys, stamp, moment));",
        "void bury;",
      ),
    ],
  },
  {
    bug: "tombstone for ever",
    reportedAs: /tombstones stand for ever/,
    edits: [
      edit("core/decide/sweep.ts", 'if (record.kind === "tombstone")', "if (ended.length < 0)"),
    ],
  },
  {
    bug: "provisional freed at once: by its age, whatever lives",
    reportedAs: /was promised .* and the ledger has/,
    edits: [
      edit(
        "core/decide/attach.ts",
        "provisional: true,\n    set,",
        "provisional: true,\n    until: now + 1_000,\n    set,",
      ),
      edit(
        "core/decide/detach.ts",
        "const { provisional: _delivered, ...confirmed } = lease;",
        "const { provisional: _delivered, until: _until, ...confirmed } = lease;",
      ),
    ],
  },
  {
    bug: "cooling in the wrong order: the youngest is given again first",
    reportedAs: /had cooled longer/,
    edits: [
      edit(
        "core/decide/choose-address.ts",
        "if (lease.sticky === undefined) return lease;\n    sticky ??= lease;",
        "sticky = lease;",
      ),
    ],
  },
  {
    bug: "route kept after a release",
    reportedAs: /the route to \S+ is nobody's/,
    edits: [
      edit(
        "core/decide/decision-draft.ts",
        'if (lease.routed) this.routes.push({ op: "delete", ip });',
        "",
      ),
    ],
  },
  {
    bug: "one family leaked: a DEL frees one address of two",
    reportedAs: /was told that it is released and holds/,
    edits: [
      edit(
        "core/decide/detach.ts",
        "const freed = held.filter(",
        "const freed = held.slice(0, 1).filter(",
      ),
    ],
  },
  {
    bug: "inode alone as evidence of life",
    reportedAs: /is kept for .*, which is dead/,
    edits: [
      edit(
        "core/decide/liveness.ts",
        'if (overtaken || (namespace === "unlinked" && routed)) return "namespace-reused";',
        "void overtaken;\n  void routed;",
      ),
    ],
  },
  {
    bug: "DHCP binds what somebody else holds",
    reportedAs: /was offered \S+ which \S+ holds/,
    edits: [
      edit(
        "core/decide/guest-address.ts",
        "return `the address is ${lease.state} for another owner`;",
        "return undefined;",
      ),
    ],
  },
  {
    bug: "a refused command keeps what it renewed, and loses what it gave up",
    reportedAs: /was promised .* and the ledger has/,
    edits: [
      edit(
        "core/decide/undo.ts",
        "const untouched = steps.every((step) => isUntouched(ledger, step, told));",
        "void isUntouched;\n  const untouched = steps.length < 0;",
      ),
    ],
  },
  {
    bug: "a refused command takes the cooling address it had drawn from whom it was kept for",
    reportedAs: /was kept for .* since the refusal/,
    edits: [
      edit(
        "core/decide/undo.ts",
        'if (before?.state === "cooling")',
        "if (draft.changes.length < 0)",
      ),
    ],
  },
  {
    bug: "the order of cooling is forgotten at a reboot with a clock that was set back",
    reportedAs: /had cooled longer/,
    edits: [
      edit(
        "core/decide/clock-step.ts",
        'lease.state === "cooling" ? lease.since - early : Math.min(lease.since, now)',
        "Math.min(lease.since, now + 0 * early)",
      ),
    ],
  },
  {
    bug: "GC without its stamp: it frees what came after it",
    reportedAs: /was promised .* and the ledger has/,
    edits: [
      edit(
        "core/decide/detach.ts",
        "|| !isFreedBy(lease, request.stamp, moment)) continue;",
        ") continue;",
      ),
    ],
  },
  {
    bug: "GC of the wrong network",
    reportedAs: /was promised .* and the ledger has/,
    edits: [
      edit(
        "core/decide/detach.ts",
        "if (!isOfContainer(lease) || lease.owner.network !== request.network) continue;",
        "if (!isOfContainer(lease)) continue;",
      ),
    ],
  },
  {
    bug: "an older DEL replaces a newer tombstone",
    reportedAs: /a late ADD .* was answered/,
    edits: [
      edit(
        "core/decide/detach.ts",
        "before !== undefined && isOlder(stamp, before.stamp, moment.bootId) ? before.stamp : stamp;",
        "stamp;\n    void before;",
      ),
    ],
  },
  {
    bug: "a refused REQUEST costs the guest what it has",
    reportedAs: /was promised .* and the ledger has/,
    edits: [
      edit(
        "core/decide/vm.ts",
        "if (obstacle !== undefined) return refuse(obstacle);",
        'if (obstacle !== undefined) {\n    const lost = new Draft(ledger);\n    if (held !== undefined) lost.release(held, moment.now, "moved");\n    return lost.decision({ kind: "refused", reason: obstacle });\n  }',
      ),
    ],
  },
  {
    bug: "what cools is given again while others are free",
    reportedAs: /others were free/,
    edits: [
      edit(
        "core/decide/choose-address.ts",
        "!ledger.isWithheld(ip)) return {",
        "!ledger.isWithheld(ip) && oldestCooling(ledger, ranges) === undefined) return {",
      ),
    ],
  },
  {
    bug: "cooling ends too early",
    reportedAs: /ms after it was given back/,
    edits: [edit("core/limits.ts", "COOLING_TIME = 130 * SECOND", "COOLING_TIME = 100 * SECOND")],
  },
  {
    bug: "what has expired is free at once",
    reportedAs: /ms after it was given back/,
    edits: [
      edit(
        "core/decide/sweep.ts",
        'draft.release(lease, moment.now, "expired");',
        "draft.changes.push(deleteLease(lease.ip));",
      ),
    ],
  },
  {
    bug: "a failed commit is undone in the order in which it was made",
    reportedAs: /after a refused commit/,
    edits: [edit("core/ledger/ledger.ts", "of inverses.toReversed())", "of inverses)")],
  },
  {
    bug: "an offer stands for ever",
    reportedAs: /offers stand for ever/,
    edits: [
      edit(
        "core/ledger/offers.ts",
        "if (offer !== undefined && offer.until <= now) this.drop(offer);",
        "void offer;",
      ),
    ],
  },
];
