// Task: where the prefix is a part of the uplink's network, lets the kernel answer neighbour solicitations there for each leased twin.

import type { Ip } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import { problemOf } from "#core/problems/table.ts";
import { SECOND } from "#core/time.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { NodeLink } from "#broker/node/machine.ts";
import type { Health } from "#broker/telemetry/health.ts";

/** The kernel deletes the entries of a link that goes down. */
const PERIOD = 5 * SECOND;
const LABEL = "ipv6 uplink";

export interface UplinkProxyOptions {
  /** Undefined unless the prefix is on-link there. */
  readonly uplink: () => Promise<NodeLink | undefined>;
  readonly addresses: () => readonly Ip[];
  /** Keeps exactly these proxy entries. Returns the kernel's refusals. */
  readonly proxy: (ips: readonly Ip[], nics: readonly string[]) => Promise<readonly Error[]>;
  /** Corrects the neighbours' caches, which may lead to the address's last node. */
  readonly announce: (link: NodeLink, ip: Ip) => void;
  readonly health: Pick<Health, "warn" | "clear">;
}

export interface UplinkProxy extends Keeper {
  leasesChanged(): void;
  /** The addresses that have an entry, in the order of `addresses`. */
  readonly proxied: () => Iterable<Ip>;
}

export function keepUplinkProxy(options: UplinkProxyOptions): UplinkProxy {
  const { health } = options;
  /** Undefined: an earlier broker may have left entries. */
  let standing: ReadonlySet<Ip> | undefined;
  let link: NodeLink | undefined;
  const keeper = createKeeper({
    name: "IPv6 on the uplink",
    period: PERIOD,
    longestRest: SECOND / 4,
    async look() {
      link = await options.uplink();
      if (link === undefined && standing?.size === 0) return;
      const wanted = link === undefined ? [] : options.addresses();
      const [refusal] = await options.proxy(wanted, link === undefined ? [] : [link.name]);
      for (const ip of wanted) if (link && standing?.has(ip) === false) options.announce(link, ip);
      standing = new Set(wanted);
      if (refusal !== undefined)
        throw new BrokerError("system-failure", `cannot ${refusal.message}`);
    },
    trouble: ({ message: why }) => health.warn(LABEL, problemOf(LABEL, { why })),
    recovered: () => health.clear(LABEL),
  });
  return { ...keeper, leasesChanged: () => link && keeper.touch(), proxied: () => standing ?? [] };
}
