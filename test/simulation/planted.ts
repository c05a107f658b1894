// Bugs to plant in the simulated cluster, one at a time. Several remove one safeguard, and so show that it is needed.

import { type Planted, edit } from "#test/torture/planted.ts";

const DUPLICATE = /is in the pools of|is leased on/;

const RESTORES = "while a node is off|forgotten";

interface PlantedInSimulation extends Planted {
  /** A pattern of the faults that bring it out. Without it, all are played. */
  readonly faults?: string;
}

export const forgetfulNodes: PlantedInSimulation = {
  faults: RESTORES,
  bug: "nodes do not remember each other's blocks",
  reportedAs: /is in the pools of/,
  edits: [edit("broker/cluster/peer-feed.ts", "noteBlocks?.(config.id, blocks);", "")],
};

export const plantedInSimulation: readonly PlantedInSimulation[] = [
  forgetfulNodes,
  {
    faults: RESTORES,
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
