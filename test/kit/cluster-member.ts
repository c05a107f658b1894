// A node's part in its cluster without the rest of the broker: what it does with the store, and what it says of it.

import { ip } from "#core/address/address.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import type { Pool } from "#core/address/range.ts";
import type { ContainerLease } from "#core/ledger/lease.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { putLease } from "#core/ledger/record.ts";
import { LeaseMirror } from "#broker/cluster/lease-mirror.ts";
import {
  type Membership,
  type MembershipOptions,
  createMembership,
} from "#broker/cluster/membership.ts";
import type { SelfFence } from "#broker/cluster/self-fence.ts";
import { StoreLink } from "#broker/cluster/store-link.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import type { NodeRecord } from "#cluster/records.ts";
import type { Member } from "#cluster/registration.ts";
import { leaseAt } from "#test/stores/lease-at.ts";
import { wholeOf } from "#test/kit/whole-pool.ts";
import { openFence } from "./open-fence.ts";
import { waitFor } from "./wait-for.ts";

export interface ClusterMember extends AsyncDisposable {
  /** What kept it from being a member, one after the other; "none" when it became one. */
  readonly troubles: readonly string[];
  /** Gives an address away. */
  lease(address: string, more?: Partial<ContainerLease>): void;
  /** Addresses of which the store does not know the newest yet. */
  unsynced(): number;
  /** Its registration of that number, from 1. */
  member(count: number): Promise<Member>;
}

export interface MemberOptions {
  readonly node: string;
  readonly block: string;
  readonly joined?: (member: Member) => void;
  /** One that never closes when absent. */
  readonly selfFence?: SelfFence;
  readonly about?: Partial<NodeRecord>;
  /** The whole block when absent. */
  readonly pool?: Pool;
  readonly more?: Partial<MembershipOptions>;
}

/** A node that keeps its identity in `memberFile`. */
export function startMember(
  memberFile: string,
  open: () => Promise<CentralStore>,
  options: MemberOptions = { node: "one", block: "10.1.7.0/24" },
): ClusterMember {
  const { node, block, joined: tell, selfFence = openFence, about = {} } = options;
  const ledger = new Ledger();
  const now = () => performance.now();
  const subnet = parsePrefix(block);
  if (subnet === undefined) throw new Error("no subnet");
  const told = { ahead: () => 0, differed: () => undefined };
  const mirror = new LeaseMirror({
    ledger,
    node,
    pool: options.pool ?? wholeOf(subnet),
    now,
    ...told,
  });
  const joined: Member[] = [];
  const troubles: string[] = [];
  const membership: Membership = createMembership({
    storeLink: new StoreLink(() => membership.joined()),
    open,
    node,
    subnet,
    bootId: "boot",
    memberFile,
    mirror,
    about: () => about,
    selfFence,
    moves: { look: async () => undefined },
    async replaced({ message }, isSetAside) {
      await selfFence.lost(message, isSetAside);
      return false;
    },
    random: () => 0,
    joined(member) {
      tell?.(member);
      joined.push(member);
    },
    trouble: (error) => void troubles.push(error?.message ?? "none"),
    ...options.more,
  });
  const stop = new AbortController();
  const running = membership.run(stop.signal);
  return {
    troubles,
    unsynced: () => mirror.unsynced,
    lease(address, more = {}) {
      const changes = [putLease(leaseAt(ip(address), { pool: "node", ...more }))];
      ledger.apply(changes);
      mirror.note(changes);
      membership.touch();
    },
    member: (count) => waitFor(() => joined[count - 1], { what: `registration ${count}` }),
    async [Symbol.asyncDispose]() {
      stop.abort();
      await running;
    },
  };
}
