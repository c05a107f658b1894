// Task: source rules and tables of secondary NICs as they should be, and a guest agent's local routes gone.

import { type Mac, parseIp, parseMac } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import { MINUTE, type Millis } from "#core/time.ts";
import { createContests } from "#broker/node/contests.ts";
import {
  type Uplink,
  type UplinkChange,
  type UplinkNetwork,
  type UplinkPort,
  type UplinkState,
  describeUplinkChange,
  desiredUplinks,
  diffUplinks,
} from "#broker/node/uplinks.ts";
import type { Attachment } from "#state/provisioning-journal.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import { type ReportTrouble, whileItLasts } from "#broker/problems.ts";

/** How long a gateway's MAC is believed. The kernel tells of all else. */
const GATEWAY_AGE = MINUTE;

export interface UplinkKeeperOptions {
  /** Asked at each look, like the attachments: pool.json may have changed. */
  readonly network: () => UplinkNetwork;
  /** Secondary interfaces as provisioning recorded them, in the order of their slots. */
  readonly attachments: () => readonly Attachment[];
  readonly port: UplinkPort;
  /** Names of this machine's NICs by MAC. */
  readonly nicsByMac: () => Promise<ReadonlyMap<Mac, string>>;
  readonly indexOf: (nic: string) => number | undefined;
  readonly now: () => Millis;
  readonly onChange: (changes: readonly UplinkChange[]) => void;
  /** Somebody else keeps undoing this change; told once. */
  readonly contested: (change: UplinkChange, current: () => readonly string[]) => void;
  readonly trouble: ReportTrouble;
}

export function createUplinkKeeper(options: UplinkKeeperOptions): Keeper {
  const { port, now } = options;
  const contests = createContests(now);
  const gateways = new Map<number, { readonly mac: Mac; readonly at: Millis }>();

  const gatewayMac = async (link: number, attachment: Attachment): Promise<Mac | undefined> => {
    const known = gateways.get(link);
    if (known !== undefined && now() < known.at + GATEWAY_AGE) return known.mac;
    const gateway = parseIp(attachment.gateway);
    const sender = parseIp(attachment.ips[0] ?? "");
    if (gateway === undefined || sender === undefined) return known?.mac;
    const mac = await port.resolve(link, gateway, sender);
    if (mac !== undefined) gateways.set(link, { mac, at: now() });
    return mac ?? known?.mac;
  };

  /** What is here of the recorded NICs, and the names of the others. */
  const find = async () => {
    const attachments = options.attachments();
    const names = attachments.length === 0 ? new Map<Mac, string>() : await options.nicsByMac();
    const missing: string[] = [];
    const here = attachments.flatMap((attachment, index) => {
      const mac = parseMac(attachment.mac);
      const name = mac === undefined ? undefined : names.get(mac);
      const link = name === undefined ? undefined : options.indexOf(name);
      if (name !== undefined && link !== undefined)
        return [{ slot: index + 1, link, name, attachment }];
      missing.push(`${attachment.eniID} (${attachment.mac})`);
      return [];
    });
    // All at once: a gateway that does not answer takes its time, and the broker's start waits for this.
    const uplinks: readonly Uplink[] = await Promise.all(
      here.map(async ({ attachment, ...uplink }) => ({
        ...uplink,
        addresses: attachment.ips.flatMap((text) => parseIp(text) ?? []),
        gatewayMac: await gatewayMac(uplink.link, attachment),
      })),
    );
    return { uplinks, missing };
  };

  /** Rejects when a part of it could not be done; the rest is. */
  const look = async (): Promise<void> => {
    const { uplinks, missing } = await find();
    const network = options.network();
    const failures = await putRight(desiredUplinks(network, uplinks), network);
    if (missing.length > 0)
      failures.push(`no NIC here has the MAC of ${missing.join(", ")}; see cocoon-net status`);
    if (failures.length > 0) throw new BrokerError("system-failure", failures.join("; "));
  };

  const putRight = async (desired: UplinkState, { subnets }: UplinkNetwork): Promise<string[]> => {
    const changes = diffUplinks(desired, await port.observe(), subnets);
    if (changes.length === 0) return [];
    const answers = await port.apply(changes);
    const made = changes.filter((_, index) => answers[index] === undefined);
    for (const change of made)
      if (contests.repaired(describeUplinkChange(change)))
        options.contested(change, () => contests.current());
    if (made.length > 0) options.onChange(made);
    return answers.flatMap((error) => error?.message ?? []);
  };

  return createKeeper({
    name: "uplinks",
    period: GATEWAY_AGE,
    ...whileItLasts(options.trouble, "uplinks"),
    look,
  });
}
