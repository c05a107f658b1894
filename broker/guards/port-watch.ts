// Task: reacts to link changes and logged frames. It does no work while nothing changes.

import { SECOND } from "#core/time.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { LoggedFrame, PortKernel } from "#broker/node/port-kernel.ts";
import type { PortGuards } from "./port-guards.ts";

/** Notifications within this many milliseconds are handled together. */
const SETTLE = 5;
const FRAMES_PER_LOOK = 256;
/** A new veth is read again after this time: a runtime sets the peer's MAC after it made the port. */
const SECOND_LOOK = 2 * SECOND;

/** Between two checks of the tables, so that a program that fights over them costs little. */
const REPAIR_REST = 250;

export interface PortWatchOptions {
  readonly kernel: Pick<PortKernel, "onceInput" | "logs">;
  readonly ports: PortGuards;
  /** Whether every new veth is matched with its CNI leases. */
  readonly findsContainers: boolean;
  /** Writes the tables again if another process has changed them. */
  readonly repair: () => Promise<void>;
  readonly logged: (frame: LoggedFrame) => void;
  readonly trouble: (error: Error) => void;
}

export interface PortWatch extends Keeper {
  /** A pod or VM has got an address by CNI: find its port now. */
  findContainers(): void;
}

export function createPortWatch({
  kernel,
  ports,
  findsContainers,
  repair,
  logged,
  trouble,
}: PortWatchOptions): PortWatch {
  const { links, veths } = ports.bridge;
  /** When each new veth is due, earliest first. */
  const due = new Map<number, number>();

  let isPodDue = false;
  let nextRepair = 0;

  function readFrames(): void {
    for (let count = 0; count < FRAMES_PER_LOOK; count++) {
      const frame = kernel.logs?.reports.read();
      if (frame === undefined) return;
      // The next netlink call overwrites the packet.
      logged({ ...frame, packet: Buffer.from(frame.packet) });
    }
    keeper.touch();
  }

  /** Either may come first: the veth, or the lease of its namespace. */
  async function findContainers(newVeths: readonly number[]): Promise<void> {
    const namespaces = await veths.withNewLeases();
    const found = new Set(newVeths.flatMap((port) => links.get(port) ?? []));
    for (const link of namespaces.size === 0 ? [] : links.all())
      if (link.peer !== undefined && namespaces.has(link.peer.namespace)) found.add(link);
    for (const link of found) await ports.findContainers(link);
    ports.sync();
  }

  const keeper: Keeper = createKeeper({
    name: "guest ports",
    settle: SETTLE,
    trouble,
    async look() {
      kernel.onceInput(() => keeper.touch());
      links.catchUp();
      readFrames();
      const now = performance.now();
      for (const [port, at] of due) {
        if (at > now) break;
        due.delete(port);
        links.refresh(port);
      }
      const newVeths = [...links.newVeths];
      for (const port of newVeths) if (!due.has(port)) due.set(port, now + SECOND_LOOK);
      links.newVeths.clear();
      if (findsContainers && (isPodDue || newVeths.length > 0))
        findContainers(newVeths).catch(trouble);
      isPodDue = false;
      ports.sync();
      const isRepairDue = now < nextRepair;
      if (!isRepairDue) {
        nextRepair = now + REPAIR_REST;
        repair().catch(trouble);
      }
      const [next = Infinity] = due.values();
      const at = Math.min(next, isRepairDue ? nextRepair : Infinity);
      return at === Infinity ? undefined : Math.max(SETTLE, at - now);
    },
  });
  return {
    ...keeper,
    findContainers() {
      isPodDue = true;
      keeper.touch();
    },
  };
}
