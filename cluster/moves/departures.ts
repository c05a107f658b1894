// `guards/departures/<node>`: the VMs whose ports have just gone on that node. Only these may have an address to fetch.

import * as z from "zod/mini";
import { type Ip, type Mac, parseIp, parseMac } from "#core/address/address.ts";
import { readAs } from "#cluster/records.ts";

/** As many as a bridge has ports; they fit into one value. */
export const MAX_DEPARTURES = 1_024;

export type Departures = ReadonlyMap<Mac, Ip>;

export interface Listed {
  readonly vms: Departures;
  /** They ran when the node's last broker ended. Each follows only to a node that had its MAC by `latest`, on the wall clock. */
  readonly late: Departures;
  readonly latest: number;
}

const addresses = z.record(z.string(), z.string());
const schema = z.object({
  vms: addresses,
  late: z._default(addresses, {}),
  latest: z._default(z.number(), 0),
});

export const writeDepartures = ({ vms, late, latest }: Listed): string =>
  JSON.stringify({
    vms: Object.fromEntries(vms),
    ...(late.size > 0 && { late: Object.fromEntries(late), latest }),
  });

/** Undefined for an invalid entry, which its node writes again. */
export function readDepartures(text: string): Listed | undefined {
  const read = readAs(schema, text);
  if ("fault" in read) return undefined;
  const { vms, late, latest } = read.value;
  return { vms: departuresIn(vms), late: departuresIn(late), latest };
}

export const departuresIn = (texts: Readonly<Record<string, string>>): Departures =>
  new Map(
    Object.entries(texts).flatMap(([key, value]) => {
      const [mac, ip] = [parseMac(key), parseIp(value)];
      return mac === undefined || ip === undefined ? [] : [[mac, ip] as const];
    }),
  );
