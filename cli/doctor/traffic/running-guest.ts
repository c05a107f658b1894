// Finds the port and the MAC of the VM or pod that holds a lease.

import type { LeaseAnswer } from "#api/contract.ts";
import { type LinkFacts, linesFrom, readLinks } from "#broker/linux/link-facts.ts";
import { type Ip, type Mac, ip, parseMac } from "#core/address/address.ts";
import { openNamespace } from "./namespace.ts";

export interface RunningGuest {
  readonly ip: Ip;
  readonly mac: Mac;
  readonly port: LinkFacts;
  /** Set if the address came by CNI. Cocoon's VMs can get theirs that way too. */
  readonly cni?:
    | { readonly ifname: string; readonly netns: string; readonly isVm: boolean }
    | undefined;
}

/** Undefined if the holder has no port on this host. */
export async function findGuest(
  lease: LeaseAnswer,
  bridge: string,
): Promise<RunningGuest | undefined> {
  if (lease.state !== "leased") return undefined;
  const links = await readLinks();
  const inner = await containerLink(lease);
  const mac = parseMac(inner?.address ?? lease.mac ?? "") ?? (await learnedMac(lease.ip, bridge));
  const learned =
    lease.port === undefined && inner === undefined && mac !== undefined
      ? await linesFrom("bridge", "fdb", "get", mac, "br", bridge)
      : [];
  const name = lease.port ?? / dev (\S+)/.exec(learned[0] ?? "")?.[1];
  const port = links.find((link) =>
    inner === undefined
      ? link.ifname === name
      : link.ifindex === inner.link_index && link.link_index === inner.ifindex,
  );
  const { attachment, cocoonID } = lease;
  const cni = inner &&
    attachment && { ifname: inner.ifname, netns: attachment.netns, isVm: cocoonID !== undefined };
  return port && mac && { ip: ip(lease.ip), mac, port, cni };
}

async function containerLink({
  attachment,
  ownerParts,
}: LeaseAnswer): Promise<LinkFacts | undefined> {
  if (attachment === undefined || ownerParts?.ifname === undefined) return undefined;
  try {
    using namespace = openNamespace(attachment.netns);
    return (await namespace.inside(() => readLinks(ownerParts.ifname)))[0];
  } catch {
    // The container has gone, or this process may not enter its namespace.
    return undefined;
  }
}

/** The present holder of a floating address. */
async function learnedMac(address: string, bridge: string): Promise<Mac | undefined> {
  const [entry = ""] = await linesFrom("ip", "neighbour", "show", address, "dev", bridge);
  return parseMac(/ lladdr (\S+)/.exec(entry)?.[1] ?? "");
}
