// Network interfaces of this namespace: seen, made, set and deleted through netlink.

import { BrokerError } from "#core/errors.ts";
import { interfaceIndex } from "./libc.ts";
import {
  type AddressEntry,
  type LinkEntry,
  changeAddress,
  createBridge,
  deleteLink,
  everyAddress,
  everyLink,
  readAddress,
  readLink,
  setAlias,
  setLink,
  setPortFlags,
} from "#broker/linux/netlink/link-codec.ts";
import { type NetlinkRequest, messageType } from "#broker/linux/netlink/netlink-codec.ts";
import { NetlinkError, errno } from "#broker/linux/netlink/netlink-error.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import type { NodeLinks } from "#broker/node/machine.ts";

export interface LinkState extends LinkEntry {
  readonly addresses: readonly AddressEntry[];
}

/** Changes throw `system-failure` with the kernel's word; deleting what is gone succeeds. */
export interface Links extends NodeLinks {
  observe(): Promise<readonly LinkState[]>;
}

export function openLinks(netlink: Netlink): Links {
  return {
    async observe() {
      const links = await netlink.dump(messageType.getLink, everyLink(), readLink);
      const addresses = await netlink.dump(messageType.getAddress, everyAddress(), readAddress);
      const byLink = Map.groupBy(addresses, (address) => address.link);
      return links.map((link) => ({ ...link, addresses: byLink.get(link.index) ?? [] }));
    },
    async createBridge(name, { mac, mtu, alias }) {
      const requests = [createBridge(name, mac), setAlias(name, alias)];
      for (const error of await netlink.request(requests)) refuse(error);
      // Only an MTU that is set after the creation stays; any other follows the ports' (br_mtu_auto_adjust).
      await make(netlink, setLink(name, indexOf(name), { mtu }));
    },
    async deleteLink(name) {
      const index = interfaceIndex(name);
      if (index !== undefined) await make(netlink, deleteLink(name, index), [errno.noDevice]);
    },
    setLink: async (name, setting) => make(netlink, setLink(name, indexOf(name), setting)),
    setPortFlags: (index, flags) => make(netlink, setPortFlags(index, flags), [errno.noDevice]),
    async changeAddress(op, name, ip, length) {
      const fine = op === "delete" ? [errno.noAddress, errno.noDevice] : [errno.exists];
      await make(netlink, changeAddress(op, indexOf(name), ip, length), fine);
    },
  };
}

/** Makes one change. The error numbers in `fine` count as success. */
export async function make(
  netlink: Netlink,
  request: NetlinkRequest,
  fine: readonly number[] = [],
): Promise<void> {
  const [error] = await netlink.request([request]);
  if (error instanceof NetlinkError && fine.includes(error.errno)) return;
  refuse(error);
}

function refuse(error: Error | undefined): void {
  if (error === undefined) return;
  throw new BrokerError("system-failure", `cannot ${error.message}`, {
    cause: error,
    hint: "the broker needs CAP_NET_ADMIN in this network namespace",
  });
}

function indexOf(name: string): number {
  const index = interfaceIndex(name);
  if (index !== undefined) return index;
  throw new BrokerError("system-failure", `there is no interface ${name}`, {
    hint: "ip link shows the interfaces of this network namespace",
  });
}
