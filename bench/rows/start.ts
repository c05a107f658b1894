// How long a new VM waits after the server of a full node was killed and started again.

import { type DhcpServer, startDnsmasq, startKea, startOurs } from "#bench/dhcp-servers.ts";
import type { Row, Subject } from "#bench/row.ts";

/** They retransmit in turn, so that none exceeds the request limit of one MAC. */
const WAITING_VMS = 16;

async function restarted(starting: Promise<DhcpServer>): Promise<Subject> {
  const server = await starting;
  return {
    async sample() {
      await server.kill();
      await server.vms.plug(WAITING_VMS);
      const [served] = await Promise.all([server.vms.firstServed(), server.start()]);
      return { "first ACK, ms": served };
    },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

export const restartRow: Row = {
  name: "restart",
  title: "Restart with 140 VMs",
  rounds: 3,
  every: 3_000,
  ours: (dist) => restarted(startOurs({ dist })),
  peers: { Kea: () => restarted(startKea()), dnsmasq: () => restarted(startDnsmasq()) },
  goals: {},
};
