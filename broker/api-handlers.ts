// What the API answers, out of the broker's services.

import { type Ip } from "#core/address/address.ts";
import { type Twins, leaseAddress } from "#core/address/twin.ts";
import { decideForget } from "#core/decide/detach.ts";
import { decideLabel } from "#core/decide/label.ts";
import { decideSetAside } from "#core/decide/set-aside.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { isHandedOver } from "#core/ledger/handed-over.ts";
import type { Lease } from "#core/ledger/lease.ts";
import { describeLessee, isOfGroup } from "#core/ledger/static-lease.ts";
import type { Pool } from "#core/address/range.ts";
import type { ForgetAnswer, LeaseAnswer, StatusAnswer } from "#api/contract.ts";
import type { ApiHandlers, ForgetWish } from "#broker/api/handlers.ts";
import type { CniVerb } from "#broker/cni/call.ts";
import type { Cni } from "#broker/cni/verbs.ts";
import type { Effects } from "#broker/leasing/effect-handlers.ts";
import type { Fsck } from "#broker/reconcile/fsck.ts";
import type { SteadyClock } from "#broker/leasing/steady-clock.ts";
import type { Leasing } from "#broker/leasing/writer.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { RecordedEvent, Telemetry } from "#broker/telemetry/telemetry.ts";
import {
  type PortOf,
  type StateOf,
  addressView,
  leaseViews,
  poolView,
  withTwin,
} from "#broker/api/views.ts";

export interface ApiHandlersOptions {
  readonly leasing: Leasing;
  readonly clock: Pick<SteadyClock, "ahead">;
  readonly effects: Effects;
  readonly cni: Cni;
  readonly reservations: ApiHandlers["reservations"];
  readonly pool: Pool;
  readonly twins?: () => Twins | undefined;
  readonly telemetry: Telemetry;
  readonly health: Pick<Health, "unfit" | "notReady">;
  readonly routeStands: (ip: Ip) => Promise<boolean>;
  /** What shows that a lease's address is in use, in words. */
  readonly usageOf: (lease: Lease) => Promise<string | undefined>;
  readonly portOf?: PortOf;
  readonly stateOf?: StateOf;
  readonly policyOf?: (lease: Lease) => Pick<LeaseAnswer, "policy" | "policyInForce"> | undefined;
  readonly fsck: Fsck;
  /** What status shows beside pools and serving: told by the composition. */
  readonly report: () => Promise<Omit<StatusAnswer, "serving" | "notServing" | "pool" | "pools">>;
}

export function createApiHandlers(options: ApiHandlersOptions): ApiHandlers {
  const { leasing, clock, cni, pool, telemetry, health } = options;
  const eventView = (event: RecordedEvent) => ({ ...event, at: event.at + clock.ahead() });
  function withPolicy(view: LeaseAnswer): LeaseAnswer {
    const lease = leasing.ledger.lease(view.ip as Ip);
    const policy = lease && options.policyOf?.(lease);
    return policy === undefined ? view : { ...view, ...policy };
  }
  const ready = () => {
    const reason = health.notReady;
    return reason === undefined ? { ok: true } : { ok: false, reason };
  };
  return {
    cni: (body, send) => answerCni(options, body, send),
    cniConfirm: (token) => cni.confirm(token),
    async status() {
      const report = await options.report();
      const reason = health.unfit;
      const view = poolView(leasing.ledger, pool);
      return {
        ...report,
        serving: reason === undefined,
        ...(reason === undefined ? {} : { notServing: reason }),
        pool: view,
        pools: [view],
      };
    },
    *leases() {
      const { portOf, stateOf } = options;
      const twins = options.twins?.();
      for (const lease of leaseViews(leasing.ledger, pool, clock.ahead(), portOf, stateOf))
        yield withTwin(twins, withPolicy(lease));
    },
    async address(asked, look) {
      const twins = options.twins?.();
      const ip = twins ? leaseAddress(twins, asked) : asked;
      const lease = leasing.ledger.lease(ip);
      const usage =
        look && lease !== undefined ? ((await options.usageOf(lease)) ?? "") : undefined;
      const present = await options.routeStands(ip);
      const hasNone = lease && (isHandedOver(leasing.ledger, pool, lease) || isOfGroup(lease));
      const mac = hasNone ? undefined : lease?.mac;
      const { portOf, stateOf } = options;
      const view = addressView(leasing.ledger, pool, ip, clock.ahead(), portOf, stateOf);
      return {
        ...withTwin(twins, view.lease ? { ...view, lease: withPolicy(view.lease) } : view),
        route: { present, expected: lease?.state === "leased" && lease.routed },
        ...(mac === undefined ? {} : { neighbour: { mac } }),
        ...(usage === undefined ? {} : { usage }),
        history: telemetry.recent(ip).map(eventView),
      };
    },
    async forgetLease(ip, wish, send) {
      const answer = await forget(options, ip, wish);
      await options.effects.reply(["FORGET"], () => send(answer));
    },
    async labelGuest(ip, vmID, send) {
      const lease = await leasing.submit("LABEL", (ledger) => decideLabel(ledger, { ip, vmID }));
      if (lease === undefined)
        throw new BrokerError("unknown-lease", `no VM holds ${ip}: nothing was changed`, {
          hint: `cocoon-net why ${ip} shows its state`,
        });
      const answer = { ip, owner: describeLessee(lease), vmID };
      await options.effects.reply(["LABEL"], () => send(answer));
    },
    subscribe: (listener) => ({
      recent: telemetry.recent().map(eventView),
      end: telemetry.subscribe((event) => listener(eventView(event))),
    }),
    reservations: options.reservations,
    fsck: options.fsck,
    health: () => ({ ok: true }),
    ready,
    metrics: () => telemetry.metrics.text(),
  };
}

async function answerCni(
  { cni, effects, telemetry }: ApiHandlersOptions,
  body: unknown,
  send: Parameters<ApiHandlers["cni"]>[1],
): Promise<void> {
  const begun = performance.now();
  const count = (verb: CniVerb, result: string) =>
    telemetry.metrics.cniCall(verb, result, (performance.now() - begun) / 1_000);
  const { verb, result, reply } = await cni.handle(body).catch((thrown: unknown) => {
    // Only a DEL rejects.
    count("DEL", toBrokerError(thrown).code);
    throw thrown;
  });
  count(verb, String(result));
  await effects.reply([verb], () => send(reply));
}

async function forget(
  { leasing, usageOf }: ApiHandlersOptions,
  ip: Ip,
  { sequence, force }: ForgetWish,
): Promise<ForgetAnswer> {
  const lease = leasing.ledger.lease(ip);
  // A holder that is still there answers before the address is allocated.
  const heard = leasing.ledger.holders.of(ip).filter((one) => one.forget !== undefined);
  if (heard.length > 0 && lease?.state !== "leased" && sequence === undefined) {
    for (const one of heard) one.forget?.();
    const owner = `a machine on port ${heard.flatMap(({ ports }) => ports).join(", ")}`;
    return { ip, released: true, owner, quarantined: false };
  }
  if (lease === undefined) {
    throw new BrokerError("unknown-lease", `${ip} has no lease: nothing was released`, {
      hint: `cocoon-net why ${ip} shows its state`,
    });
  }
  const owner = describeLessee(lease);
  const isMeant = sequence === undefined || sequence === lease.sequence;
  const usage = isMeant && !force ? await usageOf(lease) : undefined;
  if (usage !== undefined)
    throw new BrokerError("address-unavailable", `${ip} was not released: ${usage}`, {
      details: `it is recorded for ${owner}`,
      hint: `stop its holder first, or release it with \`cocoon-net leases --forget ${ip} --force\`, which quarantines it for an hour`,
    });
  const request = { ip, sequence: sequence ?? lease.sequence, reason: "forgotten" } as const;
  const decide = force ? decideSetAside : decideForget;
  const { released } = await leasing.submit("FORGET", (ledger, moment) =>
    decide(ledger, request, moment),
  );
  return { ip, released: released.length > 0, owner, quarantined: force && released.length > 0 };
}
