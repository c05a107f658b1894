// /v1/reservations on a node without a store: no name can belong to a cluster.

import * as z from "zod/mini";
import { type ReservationHandlers, reservationRequest } from "#api/reservations.ts";
import { BrokerError } from "#core/errors.ts";

export const notOfCluster = (why: string): BrokerError =>
  new BrokerError("unsupported", `the reservation cannot belong to a cluster: ${why}`, {
    hint: "leave out --cluster (docs/cluster.md)",
  });

export const withoutClusterNames = (local: ReservationHandlers): ReservationHandlers => ({
  ...local,
  async add(body, send) {
    const { vm, cluster } = z.safeParse(reservationRequest, body).data ?? {};
    if (vm !== undefined && cluster === true) throw notOfCluster("this node has no central store");
    return local.add(body, send);
  },
});
