// Answers POST /v1/vms: imports many static hosts in one commit.

import * as z from "zod/mini";
import type { ReservationHandlers } from "#api/reservations.ts";
import { MAX_IMPORTED_HOSTS, importRequest } from "#api/vms.ts";
import { staticHostFault } from "#core/address/node-site.ts";
import type { Pool } from "#core/address/range.ts";
import { type Host, type HostResult, decideImportHosts } from "#core/decide/import-hosts.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import type { VmHandlerOptions } from "./vm-handlers.ts";
import { readIp, readMac, readName } from "./vm-input.ts";

export function createHostImport(
  { leasing, effects, site }: VmHandlerOptions,
  pool: Pool,
): ReservationHandlers["importHosts"] {
  return async (body, send) => {
    const { data } = z.safeParse(importRequest, body);
    if (data === undefined)
      throw new BrokerError(
        "invalid-request",
        `\`hosts\` is not a list of at most ${MAX_IMPORTED_HOSTS} hosts`,
        {
          hint: 'send {"hosts": [{"mac": "52:54:00:12:34:56", "ip": "10.77.100.7", "name": "db-1"}]}; `dryRun` and `skipRefused` are true or false',
        },
      );
    const known = await site();
    const hosts = data.hosts.map(({ mac, ip, name }): Host | BrokerError => {
      try {
        return {
          mac: mac === undefined ? mac : readMac(mac),
          ip: ip === undefined ? ip : readIp(ip),
          name: name === undefined ? name : readName(name),
          outsidePool: (one) => staticHostFault(known, one),
        };
      } catch (thrown) {
        return toBrokerError(thrown);
      }
    });
    const applies = (results: readonly HostResult[]): boolean =>
      data.dryRun !== true &&
      (data.skipRefused === true || results.every(({ result }) => result !== "refused"));
    const results = await leasing.submit(
      "RESERVE",
      (ledger) => decideImportHosts(ledger, pool, hosts, applies),
      hosts.flatMap((host) => (host instanceof BrokerError ? [] : (host.ip ?? []))),
    );
    await effects.reply(["RESERVE"], () =>
      send({ imported: applies(results), hosts: [...results] }),
    );
  };
}
