// Runs one dnsmasq for each policy that lists a domain.

import { asError } from "#core/errors.ts";
import { RESOLVER_PORTS, domainsOf } from "#core/policy/domains.ts";
import type { Policy } from "#core/policy/policy.ts";
import { dnsmasqConfig } from "./dnsmasq-config.ts";
import type { PolicyRules } from "./rule-parts.ts";

export interface RunningResolver {
  /** Resolves when the process has ended, with its last words. */
  readonly ended: Promise<string>;
  stop(): void;
}

export interface ResolversOptions {
  /** Resolves when dnsmasq listens. Rejects if it is missing, too old, or does not start. */
  readonly startResolver: (config: string) => Promise<RunningResolver>;
  /** A resolver has ended by itself. */
  readonly died: (policy: string, why: string) => void;
}

export class Resolvers {
  /** Why a policy has no resolver, by the policy's name. */
  readonly failures = new Map<string, Error>();
  readonly #options: ResolversOptions;
  readonly #running = new Map<string, RunningResolver & { readonly config: string }>();
  #ports: ReadonlyMap<string, number> = new Map();
  #isStopped = false;

  constructor(options: ResolversOptions) {
    this.#options = options;
  }

  /** A policy keeps its port. A new one never gets the port of a resolver that still runs for another. */
  portsFor(policies: ReadonlyMap<string, Policy>): ReadonlyMap<string, number> {
    const taken = new Set(this.#ports.values());
    let next = RESOLVER_PORTS.first;
    const names = [...policies].filter(([, policy]) => domainsOf(policy).length > 0);
    return new Map(
      names.map(([name]) => {
        while (taken.has(next)) next++;
        return [name, this.#ports.get(name) ?? next++];
      }),
    );
  }

  /** Starts, restarts and stops resolvers. Call it when the kernel has these rules. Calls must not overlap. */
  async follow(rules: PolicyRules): Promise<void> {
    this.#ports = rules.resolverPorts;
    const configs = new Map<string, string>();
    for (const [name, policy] of rules.policies) {
      const port = rules.resolverPorts.get(name);
      if (port !== undefined) configs.set(name, dnsmasqConfig(rules, policy, port));
    }
    for (const name of this.failures.keys()) if (!configs.has(name)) this.failures.delete(name);
    await this.#stop((name, config) => configs.get(name) !== config);
    for (const [name, config] of configs)
      if (!this.#running.has(name) && !this.#isStopped) await this.#start(name, config);
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#stop(() => true);
  }

  async #stop(isOutdated: (name: string, config: string) => boolean): Promise<void> {
    const outdated = [...this.#running].filter(([name, { config }]) => isOutdated(name, config));
    for (const [name, resolver] of outdated) {
      this.#running.delete(name);
      resolver.stop();
    }
    await Promise.all(outdated.map(([, { ended }]) => ended));
  }

  async #start(name: string, config: string): Promise<void> {
    try {
      const resolver = { ...(await this.#options.startResolver(config)), config };
      if (this.#isStopped) return resolver.stop();
      this.#running.set(name, resolver);
      this.failures.delete(name);
      void resolver.ended.then((why) => {
        if (this.#running.get(name) !== resolver) return;
        this.#running.delete(name);
        this.#options.died(name, why);
      });
    } catch (thrown) {
      this.failures.set(name, asError(thrown));
    }
  }
}
