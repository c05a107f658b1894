// The page of one node: its problems, and its addresses now or at a past time.

import type { Holding } from "#api/history.ts";
import type { Problem } from "#api/problems.ts";
import { parseIp, withoutLength } from "#core/address/address.ts";
import { type Twins, leaseAddress } from "#core/address/twin.ts";
import type { Pool } from "#core/address/range.ts";
import type { Lease } from "#core/ledger/lease.ts";
import { isOfGroup, lesseeInWords } from "#core/ledger/static-lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { describeHolder } from "#core/ledger/reservations.ts";
import type { Millis } from "#core/time.ts";
import { isHandedOver } from "#core/ledger/handed-over.ts";
import { type PortOf, type StateOf, nameOf, poolView, withTwin } from "#broker/api/views.ts";
import type { History } from "#broker/history/history.ts";
import { mapAddresses } from "#web/address-maps.ts";
import { sharedResults } from "#web/shared-results.ts";
import type { Addresses, Holder, Kind, PageProblem, Query, View } from "#web/view.ts";

/** A result that is costly and has not changed is computed again after this time. */
const LIFETIME_MS = 10_000;
const MAX_EARLIER = 10;
const MAX_PAST_HOLDERS = 100_000;
const KINDS: Readonly<Record<string, Kind>> = { container: "pod", guest: "vm" };

export interface NodeSource {
  readonly name: string;
  readonly pool: Pool;
  readonly ledger: Ledger;
  readonly twins?: () => Twins | undefined;
  readonly clock: { now(): Millis; ahead(): Millis };
  readonly history: Pick<History, "query" | "forecast">;
  readonly portOf: PortOf;
  readonly stateOf?: StateOf;
  readonly policyOf?: (lease: Lease) => string | undefined;
  readonly problems: () => Promise<readonly Problem[]>;
  readonly enlarge: () => string;
  readonly onCommit: (action: () => void) => void;
}

interface Mapped {
  readonly addresses: Addresses;
  readonly notes: readonly string[];
}

export function nodeView(source: NodeSource): (query: Query) => Promise<View> {
  const { pool, ledger, clock, history } = source;
  const maps = sharedResults<Mapped>(LIFETIME_MS);
  const pastLeases = sharedResults<readonly Holder[]>(LIFETIME_MS);
  let commits = 0;
  source.onCommit(() => commits++);

  async function mapOf(query: Query, troubled: ReadonlyMap<string, string>): Promise<Mapped> {
    const { at } = query;
    const ranges = pool.sets.flat();
    if (at === undefined)
      return {
        addresses: await mapAddresses(ranges, holdersOf(source, troubled), query),
        notes: [],
      };
    const {
      holdings,
      truncated,
      begins = Infinity,
    } = await history.query({ at, only: "holdings", limit: MAX_PAST_HOLDERS });
    return {
      addresses: await mapAddresses(ranges, holdings.map(pastHolder), query),
      notes: [
        ...(at < begins
          ? ["The history does not reach back to this time. Some holders may be missing."]
          : []),
        ...(truncated ? [`Only ${MAX_PAST_HOLDERS} holders of this time are shown.`] : []),
      ],
    };
  }

  async function earlierOf(subject: string): Promise<readonly Holder[]> {
    if (subject === "") return [];
    const { holdings } = await history.query({ subject, only: "holdings", limit: MAX_EARLIER });
    return holdings
      .filter(({ ended }) => ended !== undefined)
      .map(pastHolder)
      .toReversed();
  }

  return async (asked) => {
    const twins = source.twins?.();
    const sought = parseIp(withoutLength(asked.find));
    const query = twins && sought ? { ...asked, find: leaseAddress(twins, sought) } : asked;
    const { size, leased, free, available } = poolView(ledger, pool);
    const problems = withHolder(await source.problems(), source);
    const troubled = new Map(
      problems
        .toReversed()
        .flatMap(({ holder, what }) => (holder ? [[holder.ip, what] as const] : [])),
    );
    const mapped = await maps(
      JSON.stringify([query.at ?? [commits, ...troubled], size, query]),
      () => mapOf(query, troubled),
    );
    const subject = query.ip || query.find;
    const ip = parseIp(subject);
    // Past leases change only when the subject's present ones do.
    const present = ip === undefined ? mapped.addresses.rows : ledger.lease(ip);
    const forecast = history.forecast();
    return {
      ...mapped,
      addresses: withTwins(twins, mapped.addresses),
      title: source.name,
      now: clock.now() + clock.ahead(),
      summary: `${leased} of ${size} addresses leased, ${free} free, ${available} available; ${forecast.text}.`,
      enlarge: forecast.fullAt === undefined ? undefined : source.enlarge(),
      problems,
      earlier: await pastLeases(subject && JSON.stringify([subject, present]), () =>
        earlierOf(subject),
      ),
    };
  };
}

const withTwins = (twins: Twins | undefined, addresses: Addresses): Addresses => ({
  ...addresses,
  rows: addresses.rows.map((row) => withTwin(twins, row)),
  selected: addresses.selected && withTwin(twins, addresses.selected),
});

/** A problem's port finds its holder first, because a VM may send with another VM's MAC or address. */
function withHolder(
  problems: readonly Problem[],
  { ledger, portOf }: NodeSource,
): readonly PageProblem[] {
  if (problems.every(({ port, mac, ip }) => (port ?? mac ?? ip) === undefined)) return problems;
  const ports = new Set(problems.map(({ port }) => port));
  const byPort = new Map<string | undefined, Lease>();
  for (const lease of ledger.leases()) {
    const port = lease.state === "leased" ? lease.mac && portOf(lease.mac) : undefined;
    if (port !== undefined && ports.has(port)) byPort.set(port, lease);
  }
  return problems.map((problem) => {
    const ip = problem.mac === undefined ? parseIp(problem.ip ?? "") : undefined;
    const lease = byPort.get(problem.port) ?? (ip && ledger.lease(ip));
    if (lease?.state !== "leased") return problem;
    return { ...problem, holder: { ip: lease.ip, name: nameOf(lease) ?? lease.ip } };
  });
}

function* holdersOf(
  { ledger, pool, clock, portOf, stateOf, policyOf }: NodeSource,
  troubled: ReadonlyMap<string, string>,
): Iterable<Holder> {
  const ahead = clock.ahead();
  // A copy, because the ledger changes while the map is built.
  for (const lease of Array.from(ledger.leases())) {
    const { ip, state, guest } = lease;
    const mac = isOfGroup(lease) ? undefined : lease.mac;
    if (isHandedOver(ledger, pool, lease)) continue;
    if (state === "cooling" && ledger.reservations.at(ip) !== undefined) continue;
    const place = state === "leased" && mac !== undefined ? portOf(mac) : undefined;
    const name = state === "leased" ? (nameOf(lease) ?? lesseeInWords(lease)) : "no holder";
    yield {
      ip,
      kind: kindOf(lease),
      name,
      hostname: guest?.hostname,
      mac,
      place,
      vmState: stateOf?.(lease),
      policy: policyOf?.(lease),
      problem: troubled.get(ip),
      since: lease.since + ahead,
    };
  }
  for (const { ip, holder } of ledger.reservations.all())
    if ((ledger.lease(ip)?.state ?? "cooling") === "cooling")
      yield { ip, kind: "reserved", name: describeHolder(holder) };
}

function kindOf(lease: Lease): Kind {
  if (lease.state !== "leased") return lease.state;
  return lease.cocoon === undefined ? (KINDS[lease.owner.kind] ?? "unknown") : "vm";
}

const pastHolder = ({ kind, owner, name = owner, port, ...rest }: Holding): Holder => ({
  ...rest,
  kind: KINDS[kind] ?? "unknown",
  name,
  place: port,
});
