// Task: decides which VMs have an address on another node, and fetches it. All other VMs never wait for the store.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Claim } from "#core/decide/keep-address.ts";
import { BrokerError } from "#core/errors.ts";
import type { Arrival } from "#core/ports.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { Departures } from "#cluster/moves/departures.ts";
import { within } from "#io/wait.ts";
import type { FetchAddress } from "./fetch-address.ts";

/** After a failure the VM takes the address that it is offered, and does not wait again for so long. */
const GIVEN_UP: Millis = 15 * SECOND;
/** Between two tries for a running VM, which has no other address to take. */
const RETRY: Millis = SECOND;
/** A DHCP client asks again by then, and a runtime gives up after a minute. */
const WAIT = { dhcp: 3 * SECOND, cni: 45 * SECOND } as const;

export interface FollowOptions {
  /** `--follow`. Reservations of the cluster need no setting. */
  readonly follows: boolean;
  readonly fetch: FetchAddress;
  /** Whether the node serves the address. */
  readonly isOwn: (ip: Ip) => boolean;
  /** Whether the MAC has an address, an offer or a reservation here, which it uses in the place of `ip`. */
  readonly hasAddress: (mac: Mac, ip: Ip) => boolean;
  /** Whether the MAC is the first on a VM's port. */
  readonly isNewcomer: (mac: Mac) => boolean | Promise<boolean>;
  /** When the MAC first sent on its present port, on the wall clock. */
  readonly firstSeen?: (mac: Mac) => Millis | undefined;
  /** The address that the cluster reserves for a name that has no reservation here. */
  readonly reservedFor: (name: string) => Ip | undefined;
  /** The address that the VM had on a dead node. */
  readonly orphanOf?: (vm: Arrival) => readonly [Ip, Claim] | undefined;
  /** Whether the MAC has no offer or reservation here, and has used no lease on its present port. */
  readonly hasOnlyOldLease?: (mac: Mac) => boolean;
  /** The address that is on its way here for the MAC. */
  readonly comingFor: (mac: Mac) => Ip | undefined;
  /** Never steps back. */
  readonly now: () => Millis;
  readonly failed: (vm: string, ip: Ip, error: BrokerError) => void;
}

export interface Follower extends Keeper {
  /** Takes the VMs that have just left other nodes. */
  take(departures: Iterable<Departures>): void;
  /** The MAC may have appeared on a port. */
  note(mac: Mac): void;
  /** The MAC has sent a frame, and its VM may never ask by DHCP. `name` is the VM's, if this is its first interface. */
  wake(mac: Mac, name: string | undefined): void;
  /** Undefined where the VM has no address elsewhere. Rejects where it insists on one that stays there. */
  bring(vm: Arrival): Promise<void> | undefined;
  /** Whether the MAC's address is being fetched. */
  awaits(mac: Mac): boolean;
}

export function createFollower(options: FollowOptions): Follower {
  const { follows, now, isOwn } = options;
  let departed: Departures = new Map();
  /** The lists that were taken before. A list that has changed is another object. */
  const known = new WeakSet<Departures>();
  /** Listed anew since the last try began. That try may have come too early, on an older node's list. */
  let fresh = new Set<Ip>();
  const fetching = new Map<Ip, ReturnType<FetchAddress>>();
  const waiting = new Set<Mac>();
  /** When the last try failed, oldest first. */
  const failures = new Map<Ip, { readonly at: Millis; readonly why: string }>();
  const failedWithin = (ip: Ip, time: Millis): boolean =>
    now() - (failures.get(ip)?.at ?? -Infinity) < time;

  function start(ip: Ip, claim: Claim): ReturnType<FetchAddress> {
    if (!fetching.has(ip)) fresh.delete(ip);
    const done =
      fetching.get(ip) ??
      options.fetch(ip, claim).then((error) => {
        fetching.delete(ip);
        const isRepeat = failedWithin(ip, GIVEN_UP) && failures.get(ip)?.why === error?.message;
        for (const [other] of failures)
          if (other === ip || !failedWithin(other, GIVEN_UP)) failures.delete(other);
        if (error === undefined) return undefined;
        if (fresh.has(ip)) keeper.touch();
        failures.set(ip, { at: now(), why: error.message });
        if (!isRepeat)
          options.failed(claim.wakes ?? claim.restarts ?? claim.follows ?? "", ip, error);
        return error;
      });
    fetching.set(ip, done);
    return done;
  }

  /** A name from the host comes before a MAC, which the VM chooses. */
  function claimOf(vm: Arrival): readonly [Ip, Claim] | undefined {
    const { mac, attached } = vm;
    const named = claimByName(vm);
    if (named !== undefined || !follows) return named;
    if (attached !== undefined)
      return attached.requested && [attached.requested, { restarts: attached.id }];
    const left = mac && (departed.get(mac) ?? options.comingFor(mac));
    if (left === undefined || (vm.isAttaching && mac && options.hasAddress(mac, left)))
      return undefined;
    return [left, { follows: mac }];
  }

  function claimByName(vm: Arrival): readonly [Ip, Claim] | undefined {
    const reserved = vm.name === undefined ? undefined : options.reservedFor(vm.name);
    return reserved !== undefined && (vm.attached?.requested ?? reserved) === reserved
      ? [reserved, { wakes: vm.name }]
      : options.orphanOf?.(vm);
  }

  async function fetchFor(ip: Ip, claim: Claim, sender = claim.follows): ReturnType<FetchAddress> {
    const mayAsk = sender === undefined || (await options.isNewcomer(sender));
    const seen = claim.follows && options.firstSeen?.(claim.follows);
    return mayAsk ? start(ip, { ...claim, seen }) : undefined;
  }

  const keeper: Keeper = createKeeper({
    name: "follow",
    async look() {
      const isDue = (ip: Ip): boolean => fresh.has(ip) || !failedWithin(ip, RETRY);
      const lacks = (mac: Mac, ip: Ip): boolean =>
        !options.hasAddress(mac, ip) || options.hasOnlyOldLease?.(mac) === true;
      for (const [mac, ip] of departed)
        if (!fetching.has(ip) && !isOwn(ip) && lacks(mac, ip) && isDue(ip))
          void fetchFor(ip, { follows: mac });
      return departed.size === 0 ? undefined : RETRY;
    },
  });

  return {
    ...keeper,
    take(departures) {
      const lists = [...departures];
      departed = new Map(lists.flatMap((vms) => [...vms]));
      const listed = lists.flatMap((vms) => (known.has(vms) ? [] : [...vms.values()]));
      fresh = new Set([...fresh, ...listed]).intersection(new Set(departed.values()));
      for (const vms of lists) known.add(vms);
      keeper.touch();
    },
    note: (mac) => void (departed.has(mac) && keeper.touch()),
    wake(mac, name) {
      const [ip, claim] = claimByName({ mac, name }) ?? [];
      if (ip === undefined || fetching.has(ip) || failedWithin(ip, RETRY)) return;
      if (!options.hasAddress(mac, ip)) void fetchFor(ip, { ...claim, wakesAs: mac }, mac);
    },
    awaits: (mac) => waiting.has(mac),
    bring(vm) {
      const { mac, attached } = vm;
      const [ip, claim] = claimOf(vm) ?? [];
      if (ip === undefined || claim === undefined) return undefined;
      // A runtime asks once, so each of its calls gets a try.
      const asksOnce = attached !== undefined || vm.isAttaching === true;
      if (isOwn(ip) || (!asksOnce && failedWithin(ip, GIVEN_UP))) return undefined;
      if (mac !== undefined) waiting.add(mac);
      const fetched = (vm.isAttaching ? start : fetchFor)(ip, claim).then((error) => {
        if (mac !== undefined) waiting.delete(mac);
        if (error !== undefined && attached?.requested !== undefined) throw notFetched(ip, error);
      });
      return within(asksOnce ? WAIT.cni : WAIT.dhcp, fetched, () => undefined);
    },
  };
}

const notFetched = (ip: Ip, { message }: BrokerError): BrokerError =>
  new BrokerError("address-unavailable", `${ip} cannot be fetched from another node: ${message}`, {
    hint: "stop the VM on its old node and try again, or use cocoon-net move",
  });
