// doctor --traffic: attaches the probes, tests the paths between them, and detaches them.

import { lookup } from "node:dns/promises";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import type { ApiClient } from "#api/client.ts";
import { dhcpRequest } from "#broker/firewall/paths.ts";
import { spanningTree } from "#broker/linux/host-settings.ts";
import { readLinks } from "#broker/linux/link-facts.ts";
import { blocksOf, gatewayOf, readServedPool } from "#broker/setup/node-pool.ts";
import { withSettings } from "#config/in-force.ts";
import type { Config } from "#config/load.ts";
import { containerNetwork } from "#conflist/conflist.ts";
import { chooseGuestChecks } from "#conflist/guest-checks.ts";
import { containerConfFolder, pluginFolders } from "#conflist/plugin-folders.ts";
import { resolveSettings } from "#conflist/resolve-settings.ts";
import { MAX_CONFLIST_BYTES } from "#conflist/write.ts";
import { type Ip, ip as toIp, ipFamily, parseIp } from "#core/address/address.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import { BrokerError, asError, hasCode, toBrokerError } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { readBounded } from "#state/read-bounded.ts";
import { within } from "#io/wait.ts";
import { NoDhcpAnswer } from "./dhcp-client.ts";
import type { Endpoint, Remote } from "./exchange.ts";
import { overIpv6 } from "./ipv6-paths.ts";
import { nodeNamespace } from "./namespace.ts";
import {
  type BlockingSettings,
  LOCAL_PATHS,
  type Path,
  type PathName,
  type Probe,
  TARGET_PATHS,
} from "./paths.ts";
import type { OtherNodes } from "./other-nodes.ts";
import { attachPod } from "./pod.ts";
import { type PathFinding, pathFinding } from "./path-finding.ts";
import { type Suspicion, untracedRule } from "./suspects.ts";
import { testPaths } from "./test-paths.ts";
import { type VmNetwork, attachVm } from "./vm.ts";

/** Why a probe has no address. */
type Absence = Pick<PathFinding, "result" | "detail" | "remedy" | "commands">;
type Probes = Readonly<Record<Probe, Endpoint | Absence>>;

export async function checkTraffic(
  config: Config,
  client: ApiClient,
  to: string | undefined,
  others?: OtherNodes,
): Promise<readonly PathFinding[]> {
  const target = to === undefined ? undefined : await resolveTarget(to);
  const {
    bridge,
    serving,
    notServing,
    pool: { free, available = 0, size },
  } = await client.status();
  if (!serving)
    throw new BrokerError("not-ready", `no probe can be attached: ${notServing}`, {
      hint: "run cocoon-net doctor",
    });
  const file = withSettings(await readServedPool(config.poolFile), await resolveSettings(config));
  const mtu = (await readLinks(bridge))[0]?.mtu ?? 0;
  const gateways = blocksOf(file).map(({ gateway }) => gateway);
  const isLeased = (ip: Ip) =>
    client.address(ip).then(
      ({ lease }) => lease?.state === "leased",
      () => false,
    );
  const twins = new Map<Ip, Ip | undefined>();
  for (const gateway of gateways)
    twins.set(gateway, parseIp((await client.address(gateway)).ipv6 ?? ""));
  const hasIpv6 = twins.get(file.gateway) !== undefined;
  const isIpv6Target = target !== undefined && ipFamily(target.ip) === 6;
  if (isIpv6Target && !hasIpv6)
    throw new BrokerError("invalid-request", `--to ${to}: this node has no IPv6 prefix`, {
      hint: "name an IPv4 server",
    });

  await using attached = new AsyncDisposableStack();
  const probes = await attachProbes(
    config,
    { bridge, mtu, gateways, hasIpv6, isLeased },
    // On a pool that has wrapped, no address is free. The broker keeps the last tenth for guests.
    Math.max(free, available - Math.ceil(size / 10)),
    attached,
  );
  const resolve = (name: PathName): Path | PathFinding => {
    const node = (guest: Endpoint | Absence) =>
      "ip" in guest ? { namespace: nodeNamespace, ip: gatewayOf(file, guest.ip), mtu } : guest;
    const probe = name.to === "gateway" || name.to === "target" ? undefined : probes[name.to];
    const source = name.from === "node" ? node(probe ?? probes.vm) : probes[name.from];
    if (!("ip" in source)) return { ...pathFinding(name, source.result, ""), ...source };
    const destination = probe ??
      (name.to === "target" ? target : undefined) ?? { ip: gatewayOf(file, source.ip) };
    if (!("ip" in destination))
      return { ...pathFinding(name, destination.result, ""), ...destination };
    return { ...name, source, destination, gateway: gatewayOf(file, source.ip) };
  };
  const [local, far] = [LOCAL_PATHS.map(resolve), target ? TARGET_PATHS.map(resolve) : []];
  const twinned = (row: Path | PathFinding) =>
    "source" in row ? overIpv6(row, (ip) => twins.get(ip) ?? ip) : row;
  const rows = [
    ...local,
    ...(isIpv6Target ? far.map(twinned) : far),
    ...(hasIpv6 ? local.filter((row) => "source" in row).map(twinned) : []),
  ];
  const paths = rows.filter((row) => "source" in row);
  const abroad = (others?.gateways ?? []).flatMap((peer) =>
    (["pod", "vm"] as const).flatMap((from) => {
      const source = probes[from];
      return "ip" in source
        ? [
            {
              from,
              to: "gateway",
              source,
              destination: { ip: peer.ip },
              gateway: gatewayOf(file, source.ip),
              peer,
            } as const,
          ]
        : [];
    }),
  );
  const settings = { ...(await blockingSettings(config, file, client)), bridge };
  const tested = await testPaths([...paths, ...abroad], settings);
  return [
    ...rows.flatMap((row) => ("source" in row ? (tested[paths.indexOf(row)] ?? []) : row)),
    ...tested.slice(paths.length),
    ...(others?.skipped ?? []),
  ];
}

/** Attaches as many probes as there are free addresses, all at once. They leave at once too. */
async function attachProbes(
  config: Config,
  network: VmNetwork,
  free: number,
  attached: AsyncDisposableStack,
): Promise<Probes> {
  const path = join(await containerConfFolder(config), containerNetwork.fileName);
  const conflist = await readBounded(path, MAX_CONFLIST_BYTES);
  const stacks: AsyncDisposableStack[] = [];
  attached.defer(async () => void (await Promise.all(stacks.map((stack) => stack.disposeAsync()))));
  async function attach(
    name: Probe,
    how: (undo: AsyncDisposableStack) => Promise<Endpoint>,
  ): Promise<Endpoint | Absence> {
    if (stacks.length >= free)
      return {
        result: "skipped",
        detail: `no address is free for ${name}`,
        remedy: "try again when three addresses are free",
      };
    const undo = new AsyncDisposableStack();
    stacks.push(undo);
    try {
      return await how(undo);
    } catch (thrown) {
      if (hasCode(thrown, "permission-denied")) throw thrown;
      const rule = thrown instanceof NoDhcpAnswer ? await dhcpObstacle(network.bridge) : undefined;
      const detail = `${name} got no address: ${asError(thrown).message}${rule === undefined ? "" : `: ${rule.why}`}`;
      const remedy =
        rule?.next ?? (toBrokerError(thrown).hint || "run cocoon-net status and cocoon-net doctor");
      return { result: "fails", detail, remedy, commands: rule?.commands ?? [] };
    }
  }
  const [vm, pod, vm2] = await Promise.all([
    attach("vm", (undo) => attachVm(network, undo)),
    conflist === undefined
      ? ({
          result: "skipped",
          detail: `${path} is missing`,
          remedy: "cocoon-net doctor says why",
        } as const)
      : attach("pod", async (undo) =>
          attachPod(conflist, await pluginFolders(config.cniBinDir), undo),
        ),
    attach("vm2", (undo) => attachVm(network, undo)),
  ]);
  return { vm, pod, vm2 };
}

async function dhcpObstacle(bridge: string): Suspicion {
  const [link] = await readLinks(bridge);
  return (link && spanningTree(link)) ?? untracedRule(dhcpRequest(bridge), false);
}

async function blockingSettings(
  config: Config,
  file: PoolFile,
  client: ApiClient,
): Promise<BlockingSettings> {
  // guards.json holds what the broker runs with, whatever the config file says by now.
  const { guestIsolation } = await chooseGuestChecks({ ...config, guestIsolation: undefined });
  const subnets = blocksOf(file).map(({ subnet }) => subnet);
  const ranges = file.dropCIDRs.flatMap((text) => parsePrefix(text) ?? []);
  const inForce = new Map((await client.settings()).map(({ key, value }) => [key, value]));
  const isClosed = inForce.get("drop-node-access") === "true";
  return {
    nodePorts: isClosed ? (inForce.get("allow-node-port") ?? "").split(" ") : undefined,
    strict: guestIsolation === "strict",
    subnets,
    dropped: [
      ...ranges.map((range) => ({ range, flag: "--drop-cidr" })),
      ...(file.dropInternalAccess ? subnets : []).map((range) => ({
        range,
        flag: "--drop-internal-access",
      })),
    ],
    nodeAddresses: Object.values(networkInterfaces()).flatMap((list = []) =>
      list.flatMap(({ address }) => parseIp(address) ?? []),
    ),
  };
}

/** Reads HOST:PORT or [IPV6]:PORT. The node resolves a name to its IPv4 address. */
export async function resolveTarget(text: string): Promise<Remote> {
  const refuse = (reason: string) =>
    new BrokerError("invalid-request", `--to ${text}: ${reason}`, {
      hint: "name a server that VMs should reach, such as --to 192.0.2.10:443",
    });
  const [, host, port] = /^([\w.-]+|\[[\da-f:]+\]):(\d{1,5})$/i.exec(text) ?? [];
  if (host === undefined || Number(port) < 1 || Number(port) > 65_535)
    throw refuse("this is not HOST:PORT");
  if (host.startsWith("[")) {
    const ip = parseIp(host.slice(1, -1));
    if (ip === undefined || /^(::|fe80:|ff|[\d.]+$)/.test(ip))
      throw refuse("this is no routed IPv6 address");
    return { ip, port: Number(port) };
  }
  const looking = lookup(host, 4).catch(() => undefined);
  const found = await within(2 * SECOND, looking, () => undefined);
  if (found === undefined)
    throw new BrokerError(
      "invalid-request",
      `--to ${text}: the node finds no IPv4 address for ${host}`,
      {
        hint: "check the name, or give the server's address; cocoon-net doctor tests the uplink and DNS",
      },
    );
  if (/^(?:0|127)\./.test(found.address))
    throw refuse("a probe would reach only itself at this address");
  return { ip: toIp(found.address), port: Number(port) };
}
