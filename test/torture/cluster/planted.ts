// Bugs to plant in a cluster of real processes, one at a time. Those that the simulation finds are in test/simulation/planted.ts.

import { type Planted, edit } from "#test/torture/planted.ts";
import type { Kind } from "./plan.ts";

export interface PlantedInCluster extends Planted {
  /** The kinds of step that bring it out, or `local` for local-nodes.ts. A round with "store put back" begins with growth and a move. */
  readonly troubles: readonly Kind[] | "local";
  /** Where the usual small cluster hides it. */
  readonly nodes?: number;
}

export const plantedInCluster: readonly PlantedInCluster[] = [
  {
    bug: "a node that is cut off fences itself too late",
    troubles: ["restarted while cut off"],
    reportedAs: /it allocates after its fence|and had promised/,
    edits: [
      edit(
        "broker/cluster/self-fence.ts",
        "certain() + seconds * SECOND",
        "certain() + 4 * seconds * SECOND",
      ),
    ],
  },
  {
    bug: "the promise to fence is forgotten by a restart",
    troubles: ["restarted while cut off"],
    reportedAs: /it allocates after a restart|and had promised/,
    edits: [
      edit("broker/cluster/self-fence.ts", "let seconds = before?.seconds ?? 0", "let seconds = 0"),
    ],
  },
  {
    bug: "the clock of another boot is believed",
    troubles: ["restarted while cut off"],
    reportedAs: /it allocates after a boot|and had promised/,
    edits: [
      edit(
        "broker/cluster/self-fence.ts",
        "before?.bootId === bootId ? before.certain : -Infinity",
        "before?.certain ?? -Infinity",
      ),
    ],
  },
  {
    bug: "nobody waits until a dead node has fenced itself",
    troubles: ["two machines die"],
    reportedAs: /before it had fenced itself/,
    edits: [
      edit(
        "core/cluster/reclaim.ts",
        "saga.lasted < fencedAfter(fence) * SECOND",
        "saga.lasted < 0 * fencedAfter(fence)",
      ),
    ],
  },
  {
    bug: "addresses are free before the cloud has shown that they are gone",
    troubles: ["two machines die"],
    reportedAs: /was freed while \S+ had it in the cloud/,
    edits: [
      edit(
        "core/cluster/reclaim.ts",
        "if (cloud.holds.length === 0) return",
        "if (cloud.holds.length >= 0) return",
      ),
    ],
  },
  {
    bug: "a machine that runs is taken for dead",
    troubles: ["restarted while cut off"],
    reportedAs: /while its machine ran/,
    edits: [
      edit(
        "provision/gke/remote-instances.ts",
        '? "stopped" : "running"',
        '? "stopped" : "stopped"',
      ),
    ],
  },
  {
    bug: "a reclaimer that leads no more goes on",
    troubles: ["leader deposed"],
    reportedAs: /by a reclaimer that leads no more|by somebody who did not lead/,
    edits: [
      edit("cluster/reclaim/transitions.ts", "[...this.#own, ...conditions]", "[...conditions]"),
      edit("cluster/reclaim/lead.ts", "view.leader?.revision !== leadership.token.is", "false"),
    ],
  },
  {
    bug: "a subnet is freed while one of its addresses is attached to another machine",
    troubles: ["forgotten during a move"],
    reportedAs: /is free, and still attached|was freed while \S+ had it in the cloud/,
    edits: [
      edit(
        "cluster/reclaim/free-by-hand.ts",
        "leaving.inTransit.length > 0",
        "leaving.inTransit.length < 0",
      ),
    ],
  },
  {
    bug: "the brake is off by one",
    // The brake also holds when half of the nodes are silent.
    nodes: 6,
    troubles: ["two machines die"],
    reportedAs: /nodes were silent together/,
    edits: [edit("core/cluster/brake.ts", "silent >= 2", "silent > 2")],
  },
  {
    bug: "a node that was given up registers as if nothing had been",
    troubles: ["given-up machine returns"],
    reportedAs: /a member again (during its reclaim|while its addresses)/,
    edits: [
      edit(
        "core/cluster/membership.ts",
        "isKnown && known.status === GIVEN_UP",
        'isKnown && known.status === "" + GIVEN_UP + "?"',
      ),
    ],
  },
  {
    bug: "a way back ends before the block is free",
    troubles: ["two machines die"],
    reportedAs: /was left behind/,
    edits: [
      edit(
        "cluster/forget-node.ts",
        "...own.map(({ prefix, revision }) => ({ key: keys.block(prefix), revision })),",
        "",
      ),
    ],
  },
  {
    bug: "growth releases a leased block",
    troubles: ["store put back"],
    reportedAs: /gave back \S+, where/,
    edits: [
      edit(
        "core/holdings/use.ts",
        "space.countTaken(block.family, block.base, prefixLast(block))",
        "space.countTaken(block.family, prefixLast(block), prefixLast(block))",
      ),
    ],
  },
  {
    bug: "a block's addresses are given before the cloud has it",
    troubles: ["store put back"],
    reportedAs: /which its cloud had taken from it/,
    edits: [
      edit(
        "broker/addresses/attach.ts",
        "(machine === undefined ? openBlocks : addBlocks)(before, blocks)",
        "openBlocks(before, blocks)",
      ),
    ],
  },
  {
    bug: "an address that moves arrives without its alias range",
    troubles: ["address moves"],
    reportedAs: /before the cloud had attached it/,
    edits: [edit("core/cluster/move.ts", 'if (seen.isGiven) return "accept"', 'return "accept"')],
  },
  {
    bug: "an heir does not wait until the dead node has fenced itself",
    troubles: ["dead node taken over"],
    reportedAs: /before it had fenced itself/,
    edits: [
      edit(
        "core/cluster/takeover.ts",
        "? { fence: owner.fence, mayRun: false }",
        "? { fence: 0, mayRun: false }",
      ),
    ],
  },
  {
    bug: "a migrated VM is not told its new gateway's MAC",
    troubles: "local",
    reportedAs: /does not reach/,
    edits: [
      edit(
        "broker/moves/bridge-ports.ts",
        "if (portOf(mac) === port)",
        "if (portOf(mac) === -port)",
      ),
    ],
  },
];
