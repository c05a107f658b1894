// /v1/reservations in a cluster: a name that belongs to the cluster has one address, on whichever node it is asked for.

import * as z from "zod/mini";
import { type ReservationHandlers, reservationRequest } from "#api/reservations.ts";
import { parseIp } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import { capabilitiesOf, isCloud } from "#core/platforms.ts";
import { machineOf } from "#cluster/machine-record.ts";
import { seeAddress } from "#cluster/moves/move-view.ts";
import { settle } from "#cluster/settle.ts";
import type { PoolFile } from "#state/pool-file.ts";
import type { OrphanedVms } from "./orphaned-vms.ts";
import { type ClusterNames, findName, writeName } from "./cluster-names.ts";
import type { FetchAddress } from "./fetch-address.ts";
import { notOfCluster } from "./without-cluster.ts";
import type { Joined } from "#broker/cluster/joined.ts";

export interface ClusterReservations {
  readonly node: string;
  readonly names: Pick<ClusterNames, "addressOf" | "elsewhere">;
  readonly orphans: Pick<OrphanedVms, "elsewhere">;
  readonly fetch: FetchAddress;
  /** Why no address can move from this node; undefined where one can. */
  readonly immovable: string | undefined;
  readonly joined: () => Joined | undefined;
}

export function whyImmovable(recorded: PoolFile): string | undefined {
  const { platform } = recorded;
  if (!isCloud(platform)) return undefined;
  if (!capabilitiesOf(platform).movesAddresses)
    return `single addresses cannot move on ${platform}`;
  return machineOf(recorded).machine === undefined
    ? "addresses of an adopted cloud node cannot move"
    : undefined;
}

/** `nameOf` gives the VM's name for a name or a MAC. */
export function withClusterNames(
  local: ReservationHandlers,
  cluster: ClusterReservations,
  nameOf: (text: string) => string,
): ReservationHandlers {
  return {
    ...local,
    list: () => [
      ...local.list(),
      ...cluster.names.elsewhere().map(({ name, ip }) => elsewhere(name, ip)),
      ...orphanedReservations(cluster),
    ],
    async add(body, send) {
      const request = z.safeParse(reservationRequest, body).data ?? {};
      const { mac, ip, cluster: isAsked } = request;
      const vm = request.vm === undefined ? undefined : nameOf(request.vm);
      if (vm === undefined || (isAsked !== true && cluster.names.addressOf(vm) === undefined))
        return local.add(body, send);
      const joined = joinedNow(cluster);
      const { entry, at } = await findName(joined.central, vm);
      if (at !== undefined && at.node !== cluster.node) {
        if (ip !== undefined && parseIp(ip) !== at.ip) throw onOtherNode(vm, at);
        if (mac === undefined) return send(elsewhere(vm, at.ip, at.node));
        // A MAC says that the VM is to run here.
        const error = await cluster.fetch(at.ip, { wakes: vm });
        if (error !== undefined) throw error;
      } else if (isAsked === true && cluster.immovable !== undefined)
        throw notOfCluster(cluster.immovable);
      return local.add(body, async (answer) => {
        const reserved = parseIp(answer.ip);
        if (at === undefined && answer.cluster === true && reserved !== undefined)
          await writeName(joined, { name: vm, ip: reserved }, entry);
        return send(answer);
      });
    },
    async remove(text, send) {
      const other = cluster.names.elsewhere().find(({ ip }) => ip === parseIp(text));
      const orphaned = orphanedReservations(cluster).find(({ ip }) => ip === parseIp(text));
      const found = other === undefined ? orphaned : { ip: other.ip, vm: other.name };
      if (found === undefined) return local.remove(text, send);
      const joined = joinedNow(cluster);
      const { central, member } = joined;
      const { from } = await seeAddress(central, found.ip, "");
      if (from !== undefined && !from.isOver)
        throw onOtherNode(found.vm ?? orphaned?.mac ?? "", { ip: found.ip, node: from.node });
      // Its node is dead.
      await settle(central.store, [member.fence], [{ key: central.keys.orphans(found.ip) }]);
      if (other !== undefined)
        await writeName(joined, { name: other.name }, (await findName(central, other.name)).entry);
      return send({ ...found, state: "removed" });
    },
  };
}

/** The reservations that dead nodes had for themselves. */
const orphanedReservations = (cluster: ClusterReservations) =>
  cluster.orphans.elsewhere().flatMap(({ ip, from, vm: { reservation } = {} }) => {
    if (reservation === undefined) return [];
    const { kind, name } = reservation;
    const holder: { vm?: string; mac?: string } = { [kind]: name };
    const detail = `kept for a VM of ${from.node}, which is off`;
    return { ip, ...holder, state: "elsewhere", detail };
  });

function joinedNow({ joined }: ClusterReservations): Joined {
  const current = joined();
  if (current !== undefined) return current;
  throw new BrokerError(
    "store-unavailable",
    "a reservation of the cluster needs the central store",
    {
      hint: "cocoon-net status says why this node is no member",
    },
  );
}

const elsewhere = (vm: string, ip: string, node = "another node") => ({
  ip,
  vm,
  cluster: true,
  state: "elsewhere",
  detail: `on ${node} until the VM starts here`,
});

const onOtherNode = (vm: string, at: { readonly ip: string; readonly node: string }): BrokerError =>
  new BrokerError(
    "address-unavailable",
    `${at.ip} is reserved for VM ${vm}, and is on ${at.node}`,
    {
      hint: `to change that, run cocoon-net reserve --remove ${at.ip} on ${at.node}`,
    },
  );
