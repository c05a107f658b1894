// Bugs to plant in the simulated cluster, one at a time. Several remove one safeguard, and so show that it is needed.

import { type Planted, edit } from "#test/torture/planted.ts";

const DUPLICATE = /is in the pools of|is leased on/;

const RESTORES = "while a node is off|forgotten";
const UNNOTICED = "unnoticed|forgotten";

interface PlantedInSimulation extends Planted {
  /** A pattern of the faults that bring it out. Without it, all are played. */
  readonly faults?: string;
}

export const forgetfulNodes: PlantedInSimulation = {
  faults: RESTORES,
  bug: "nodes do not remember each other's blocks",
  reportedAs: DUPLICATE,
  edits: [edit("broker/cluster/peer-feed.ts", "noteBlocks?.(config.id, blocks);", "")],
};

export const nobodyIsAsked: PlantedInSimulation = {
  faults: UNNOTICED,
  bug: "the running nodes are not asked",
  reportedAs: DUPLICATE,
  edits: [edit("broker/cluster/membership.ts", ', "answers")', ")")],
};

export const plantedInSimulation: readonly PlantedInSimulation[] = [
  forgetfulNodes,
  nobodyIsAsked,
  {
    faults: UNNOTICED,
    bug: "a move on the store's word alone asks no node",
    reportedAs: DUPLICATE,
    edits: [edit("cluster/moves/begin-move.ts", "hasAsked = false", "hasAsked = true")],
  },
  {
    faults: "is restored$",
    bug: "a node does not write back the addresses that have moved to it",
    reportedAs: /the store does not know that|is in the pools of|is leased on/,
    edits: [
      edit(
        "broker/moves/moved-addresses.ts",
        "differences.filter(({ ip }) => !contested.has(ip))",
        "[]",
      ),
    ],
  },
  {
    faults: "lost name",
    bug: "a new machine gets the name of a node that the store has lost",
    reportedAs: /a second machine has the name/,
    edits: [edit("cluster/moves/rollback.ts", "block.node === node", "false")],
  },
  {
    faults: "key of a moved address",
    bug: "a node does not notice the missing key of a moved address",
    reportedAs: /the store does not know that/,
    edits: [edit("broker/cluster/member-reconciler.ts", "!this.#lostSingles(missing)", "true")],
  },
  {
    faults: "subnet's key",
    bug: "a known node writes over the new owner of its block",
    reportedAs: /has written over/,
    edits: [edit("core/cluster/membership.ts", "other.node !== node", "other.epoch < 0")],
  },
  {
    faults: "forgotten|old state",
    bug: "epochs are not compared",
    reportedAs: /does not learn that it was replaced/,
    edits: [
      edit(
        "core/cluster/membership.ts",
        "!isKnown && identity.epoch > 0 && identity.epoch <= latest",
        "!isKnown && identity.epoch > latest",
      ),
    ],
  },
  {
    faults: "stands still|session ends|slow",
    bug: "a former member writes its leases",
    reportedAs: /when it was no member/,
    edits: [
      edit(
        "broker/cluster/lease-mirror.ts",
        "conditions: [fence], changes",
        "conditions: [], changes",
      ),
    ],
  },
  {
    faults: UNNOTICED,
    bug: "lost blocks are reported, and given away all the same",
    reportedAs: /is in the pools of/,
    edits: [edit("cluster/claimed-blocks.ts", "...networks, ...lost]", "...networks]")],
  },
  {
    faults: RESTORES,
    bug: "the roll call waits for no node",
    reportedAs: DUPLICATE,
    edits: [edit("core/moves/restore.ts", "return { unchecked: [", "return { unchecked: [], _: [")],
  },
  {
    faults: "forgotten",
    bug: "a repaired host takes its subnet with the addresses that live elsewhere",
    reportedAs: /is in the pools of/,
    edits: [edit("cli/new-pool.ts", "ips.reduce(giveUpAddress, holdings)", "holdings")],
  },
  {
    bug: "the old node keeps an address in its pool",
    reportedAs: DUPLICATE,
    edits: [
      edit(
        "broker/moves/address-steps.ts",
        "refused === undefined ? giveUpAddress(holdings, ip) : holdings",
        "holdings",
      ),
      edit("broker/moves/address-steps.ts", "if (isOfPool(pool, ip)) return undefined;", ""),
    ],
  },
  {
    bug: "the old node keeps the lease of an address that has moved",
    reportedAs: DUPLICATE,
    edits: [
      edit(
        "core/decide/hand-over.ts",
        'const decision = draft.decision("ended" as const);',
        'const decision = unchanged("ended" as const);',
      ),
      edit("broker/moves/address-steps.ts", "if (isOfPool(pool, ip)) return undefined;", ""),
    ],
  },
  {
    bug: "a silent node is taken for dead",
    reportedAs: DUPLICATE,
    edits: [
      edit(
        "cluster/moves/move-view.ts",
        "isOver: isTaken || isForgotten",
        "isOver: isTaken || isForgotten || session === undefined",
      ),
    ],
  },
  {
    faults: "answers|loses",
    bug: "a write to the store that failed is forgotten",
    reportedAs: /the store lacks/,
    edits: [
      edit("broker/cluster/member-loops.ts", "options.mirror.restart();", ""),
      edit(
        "broker/cluster/lease-mirror.ts",
        "for (const ip of ips) this.#changed.add(ip);\n        this.restart();",
        "",
      ),
    ],
  },
];
