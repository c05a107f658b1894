// Task: keeps the kernel's policy tables in line with the settings, the ledger and the bridge.

import type { Ip } from "#core/address/address.ts";
import type { Prefix } from "#core/address/prefix.ts";
import { decideKeepPolicies } from "#core/decide/keep-policy.ts";
import { BrokerError, asError, toBrokerError } from "#core/errors.ts";
import type { DeleteFlows } from "#core/flow.ts";
import type { Lease } from "#core/ledger/lease.ts";
import { isHalfTracked } from "#core/policy/bridged-flows.ts";
import { allDomains } from "#core/policy/domains.ts";
import { CLOSED, OPEN } from "#core/policy/policy.ts";
import { sharedRun } from "#core/shared-run.ts";
import { MINUTE, SECOND } from "#core/time.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { Leasing } from "#broker/leasing/writer.ts";
import { hasPolicyTable } from "#broker/node/policy-sets.ts";
import type { Task } from "#broker/task.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import { Assignments, type AssignmentsOptions } from "./assignments.ts";
import { ageAnswers } from "./domain-sets.ts";
import { policyReports } from "./reports.ts";
import { Resolvers, type ResolversOptions } from "./resolvers.ts";
import type { PolicyRules } from "./rule-parts.ts";
import { PolicyTables, type PolicyTablesOptions } from "./tables.ts";

/** The host's resolvers and the cluster's ranges are read again after this time. */
const PERIOD = 5 * SECOND;
/** Between two repairs, so that a program that fights over the tables costs little. */
const REPAIR_REST = 250;
/** Cocoon names a new VM well within this time. */
const NAME_WAIT = 5 * SECOND;
/** A looked-up address passes new connections for one to two of these. */
const ANSWER_PERIOD = 10 * MINUTE;

export interface ControllerOptions
  extends
    Pick<AssignmentsOptions, "bridge" | "isPartner" | "hasCocoon">,
    Pick<ResolversOptions, "startResolver">,
    Pick<PolicyTablesOptions, "sets" | "write" | "hasBridgeFamily"> {
  readonly leasing: Leasing;
  /** The rules that the settings and the host ask for now. */
  readonly rules: () => Omit<PolicyRules, "resolverPorts">;
  /** The next hops of `dhcp.routes`. */
  readonly routers: () => readonly Ip[];
  readonly checksMacs: () => boolean;
  /** The IPv6 prefixes that the node has had recently. */
  readonly oldPrefixes: () => readonly Prefix[];
  readonly deleteFlows: DeleteFlows;
  /** Whose frames the bridge delivers to an open VM unseen by conntrack. */
  readonly untracked: () => "nobody" | "pods" | "all guests";
  /** Calls back once when another process may have changed a table. */
  readonly onceInput: (action: () => void) => void;
  readonly health: Pick<Health, "warn">;
  readonly telemetry: Pick<Telemetry, "log" | "metrics">;
}

export class PolicyController implements Task {
  readonly name = "policies";
  readonly assignments: Assignments;
  readonly #options: ControllerOptions;
  readonly #tables: PolicyTables;
  readonly #resolvers: Resolvers;
  readonly #keeper: Keeper;
  /** The rules of the last successful write. */
  #rules: PolicyRules;
  /** Counts the changes of the settings, and those that the last successful write has seen. */
  #touches = 0;
  #servedTouches = -1;
  #failure: Error | undefined;
  #nextRepair = 0;
  #agedAt = performance.now();
  #keeping: Promise<void> | undefined;
  /** Writes the rules that are wanted now. If it rejects, the earlier rules stay. */
  readonly write = sharedRun(() => this.#write());
  readonly #forgetFlows = sharedRun(() => this.#deleteHalfTrackedFlows());

  constructor(options: ControllerOptions) {
    const { bridge, health, telemetry } = options;
    this.#options = options;
    this.#resolvers = new Resolvers({
      startResolver: options.startResolver,
      died: (policy, why) => {
        telemetry.log.warn(
          `the resolver of the policy ${policy} has ended and is started again: ${why}`,
        );
        this.touch();
      },
    });
    this.#rules = this.#wanted();
    this.#tables = new PolicyTables({ ...options, drifted: () => this.#drifted() });
    this.assignments = new Assignments({
      ...options,
      tables: this.#tables,
      defaultPolicy: () => this.#rules.defaultPolicy,
      isDefined: (name) => this.#rules.policies.has(name),
      ipv6Prefix: () => this.#rules.ipv6Prefix,
      outdated: () => {
        this.#keepSoon();
        // The caller sends the elements first.
        queueMicrotask(() => void this.#forgetFlows());
      },
    });
    this.#keeper = createKeeper({
      name: this.name,
      period: PERIOD,
      trouble: (error) => telemetry.log.warn(`the policies are not written: ${error.message}`),
      look: () => this.#look(),
    });
    health.warn("policies", () =>
      policyReports({
        ledger: bridge.options.ledger,
        rules: this.#rules,
        routers: options.routers(),
        checksMacs: options.checksMacs(),
        oldPrefixes: options.oldPrefixes(),
        failure: this.#failure,
        bridgeFailure: this.#tables.bridgeFailure,
        resolverFailures: this.#resolvers.failures,
        unnamed: [...this.assignments.unnamed].flatMap(([ip, since]) =>
          bridge.options.now() - since > NAME_WAIT ? ip : [],
        ),
      }),
    );
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#keeper.run(signal);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#resolvers.stop();
  }

  /** Resolves when the node can enforce the policy. If it rejects, no VM must get it. */
  async prepare(policy: string): Promise<void> {
    this.#tables.checkWriters();
    const isReady = this.#servedTouches === this.#touches && this.#tables.isCurrent;
    if (!isReady || this.#resolvers.failures.has(policy)) await this.write();
    const failure = this.#resolvers.failures.get(policy);
    if (failure === undefined) return;
    const { code, message, hint } = toBrokerError(failure);
    throw new BrokerError(code, `the policy ${policy} lists a domain, and ${message}`, { hint });
  }

  /** The settings or the node's addresses may have changed. */
  touch(): void {
    this.#touches++;
    this.#keeper.touch();
  }

  /** The policy that the kernel applies to a VM with this policy of its own. */
  inForce(own: string | undefined): string {
    if (own === undefined) return this.#rules.defaultPolicy;
    return own === OPEN || this.#rules.policies.has(own) ? own : CLOSED;
  }

  inForceFor(lease: Lease): string {
    const isUnnamed = this.assignments.unnamed.has(lease.ip);
    return isUnnamed ? CLOSED : this.inForce(this.assignments.ownPolicy(lease));
  }

  /** Resolves when the kernel enforces every commit so far. */
  async enforced(): Promise<void> {
    this.#tables.flush();
    if (!this.#tables.isCurrent) await this.write();
    await this.#forgetFlows();
  }

  /** Resolves when every lease holds its VM's policy on disk. */
  async kept(): Promise<void> {
    if (this.assignments.unkept.size > 0) await this.#keep("submit");
    await this.#keeping;
  }

  async #write(): Promise<void> {
    const rules = this.#wanted();
    const touches = this.#touches;
    const wasLifted = !hasPolicyTable(this.#options.sets);
    try {
      await this.#tables.write(rules);
    } catch (thrown) {
      const { message } = (this.#failure = asError(thrown));
      throw new BrokerError("system-failure", `the kernel does not take the policies: ${message}`, {
        cause: thrown,
        hint: "policies need nft 1.0.2 or later, and a kernel with nftables, conntrack and CONFIG_NFT_REJECT",
      });
    }
    const before = this.#rules;
    [this.#rules, this.#failure] = [rules, undefined];
    if (standingsOf(before) !== standingsOf(rules)) this.assignments.reload();
    if (wasLifted)
      for (const [ip, isRestricted] of this.assignments.addresses)
        if (isRestricted) this.assignments.newlyRestricted.add(ip);
    await this.#forgetFlows();
    // Before the bridge exists, a resolver would have no address.
    if (rules.bridgeMac !== undefined) await this.#resolvers.follow(rules);
    this.#servedTouches = touches;
  }

  /** Never rejects: the policies are in force either way. */
  async #deleteHalfTrackedFlows(): Promise<void> {
    const { bridge, deleteFlows, untracked, telemetry } = this.#options;
    const { newlyRestricted, addresses } = this.assignments;
    if (newlyRestricted.size === 0) return;
    const [restricted, whose] = [new Set(newlyRestricted), untracked()];
    newlyRestricted.clear();
    if (whose === "nobody") return;
    const wasBridged = (peer: Ip): boolean => {
      const lease = bridge.options.ledger.lease(peer);
      const wasOpen = restricted.has(peer) || addresses.get(peer) === false;
      return wasOpen && (whose === "all guests" || lease?.owner?.kind !== "guest");
    };
    await deleteFlows(isHalfTracked(restricted, wasBridged)).catch(({ message }: Error) =>
      telemetry.log.warn(`a new policy may cut allowed connections between guests: ${message}`),
    );
  }

  #wanted(): PolicyRules {
    const rules = this.#options.rules();
    return { ...rules, resolverPorts: this.#resolvers.portsFor(rules.policies) };
  }

  async #look(): Promise<number | undefined> {
    this.#options.onceInput(() => this.#onInput());
    const rest = this.#nextRepair - performance.now();
    if (rest > 0) return rest;
    this.#nextRepair = performance.now() + REPAIR_REST;
    this.#keepSoon();
    await this.write();
    if (performance.now() - this.#agedAt < ANSWER_PERIOD) return undefined;
    this.#agedAt = performance.now();
    ageAnswers(this.#options.sets, allDomains(this.#rules.policies));
    return undefined;
  }

  /** The firewall's tables and the guards' change often. Their notifications must not cost a comparison of the rules. */
  #onInput(): void {
    this.#options.onceInput(() => this.#onInput());
    this.#tables.checkWriters();
    if (!this.#tables.isCurrent) this.touch();
  }

  #drifted(): void {
    const { log, metrics } = this.#options.telemetry;
    metrics.nodeRepair("nftables");
    log.warn("another program changed the policy tables; they are written again");
    this.touch();
  }

  #keepSoon(): void {
    if (this.#keeping !== undefined || this.assignments.unkept.size === 0) return;
    // The writer reports a failed commit, and the next look tries again.
    this.#keeping = this.#keep("submitPatiently").then(
      () => {
        this.#keeping = undefined;
        this.#keepSoon();
      },
      () => void (this.#keeping = undefined),
    );
  }

  #keep(how: "submit" | "submitPatiently"): Promise<void> {
    const { assignments } = this;
    return this.#options.leasing[how]("LABEL", (ledger) => {
      const ips = [...assignments.unkept];
      assignments.unkept.clear();
      return decideKeepPolicies(ledger, ips, (lease) => assignments.ownPolicy(lease));
    });
  }
}

/** The parts of the rules on which set elements depend. */
const standingsOf = ({ defaultPolicy, policies, ipv6Prefix }: PolicyRules): string =>
  [defaultPolicy, ...policies.keys(), ipv6Prefix?.base, ipv6Prefix?.length].join();
