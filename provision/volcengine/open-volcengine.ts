// Volcengine: a subnet of its own for each node, and secondary interfaces whose addresses the guests get.

import { homedir } from "node:os";
import { failure } from "#provision/errors.ts";
import type { Cloud, CloudOptions, Scope } from "#provision/cloud.ts";
import type { RemoteAccess } from "#provision/remote-machine.ts";
import { type RetryLimits, type Timing, processTiming } from "#provision/retry.ts";
import { Api, CALL_LIMITS } from "./api.ts";
import { openCredentials } from "./credentials.ts";
import { type Host, openHost } from "./host.ts";
import { METADATA_ENDPOINT, openMetadata } from "./metadata.ts";
import { observe } from "./observe.ts";
import { perform } from "./perform.ts";
import { planInit } from "./plan-init.ts";
import { planTeardown } from "./plan-teardown.ts";
import { compare } from "./compare.ts";
import { publish } from "./publish.ts";
import { remoteInstances } from "./remote-instances.ts";
import type { VolcengineObserved } from "./observed.ts";
import type { VolcengineWork } from "./step-work.ts";
import { openTransport } from "./transport.ts";

/** What is left out is the real thing. */
export interface VolcengineOptions extends CloudOptions {
  readonly timing?: Timing;
  readonly limits?: RetryLimits;
  readonly host?: Host;
  /** The folder of the user's own files; `HOME` when absent. */
  readonly home?: string;
}

export interface VolcengineCloud extends Cloud<VolcengineObserved, VolcengineWork> {
  /** Requests to the API so far, by action. */
  readonly calls: ReadonlyMap<string, number>;
  readonly remote: RemoteAccess;
}

/**
 * Endpoints come from the environment: `VOLCENGINE_ENDPOINT` of the API, `COCOON_NET_VOLCENGINE_METADATA` of the metadata
 * server. Nothing is read or called before it is needed.
 */
export function openVolcengine(options: VolcengineOptions): VolcengineCloud {
  const { environment, timing = processTiming, limits = CALL_LIMITS, host = openHost() } = options;
  const metadata = openMetadata(
    environment["COCOON_NET_VOLCENGINE_METADATA"] ?? METADATA_ENDPOINT,
    timing,
    limits.callDeadline,
  );
  const home = options.home ?? environment["HOME"] ?? homedir();
  const calls = new Map<string, number>();
  const waited = new Set<string>();
  let api: Promise<Api> | undefined;
  /** By region: other machines may be anywhere. All of one region share its pace. */
  const remote = new Map<string, Promise<Api>>();
  const openApi = async (region: string): Promise<Api> =>
    new Api({
      send: await openTransport(
        environment["VOLCENGINE_ENDPOINT"] ?? environment["VOLCSTACK_ENDPOINT"],
      ),
      region,
      credentials: openCredentials({
        environment,
        home,
        role: (signal, name) => metadata.role(signal, name),
        timing,
      }),
      timing,
      limits,
      calls,
    });
  return {
    platform: "volcengine",
    calls,
    access: {
      detect: (signal) => metadata.identity(signal),
      routedAddresses: (signal) => metadata.addresses(signal),
      async observe(scope, signal) {
        const { region, warnings } = regionOf(scope, environment);
        api ??= openApi(region);
        return observe({ api: await api, host, warnings, waited }, scope, signal);
      },
      async perform(work, run) {
        api ??= openApi(regionOf(run, environment).region);
        return perform(await api, host, work, run);
      },
    },
    remote: remoteInstances(async (machine) => {
      const { region } = regionOf(machine, environment);
      const opened = remote.get(region) ?? openApi(region);
      remote.set(region, opened);
      return opened;
    }),
    rules: { planInit, planTeardown, compare, publish },
  };
}

/** The machine's own region counts; what the environment says is for machines whose metadata does not tell. */
function regionOf(
  { identity }: Pick<Scope, "identity">,
  environment: CloudOptions["environment"],
): { region: string; warnings: readonly string[] } {
  const named = environment["VOLCENGINE_REGION"] ?? environment["VOLCSTACK_REGION"] ?? "";
  const own = identity["region"] ?? "";
  if (own === "" && named === "")
    throw failure(
      "cloud-unavailable",
      "neither metadata nor environment name the region",
      "set VOLCENGINE_REGION, for example cn-beijing",
    );
  if (own === "" || named === "" || own === named) return { region: own || named, warnings: [] };
  return {
    region: own,
    warnings: [`VOLCENGINE_REGION is ${named}, but this instance is in ${own}: ${own} is used`],
  };
}
