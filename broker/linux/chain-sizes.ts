// The sizes of iptables chains and tables, read without starting a program. A flush changes them.

import type { Family } from "#core/address/address.ts";
import type { ChainName } from "#broker/node/machine.ts";
import { legacyTables } from "./firewall.ts";
import { AF_INET, AF_INET6, CLOEXEC, SOCK_DGRAM, int32, socketCalls } from "./libc.ts";
import { NetlinkCalls, protocol } from "#broker/linux/netlink/netlink-calls.ts";
import { attribute, readAttributes, text } from "#broker/linux/netlink/netlink-codec.ts";

/** NFT_MSG_NEWCHAIN and GETCHAIN, and NFTA_CHAIN_* (nf_tables.h). */
const [NEW_CHAIN, GET_CHAIN] = [0xa03, 0xa04];
const chainField = { table: 1, name: 3, use: 6 } as const;
/** IPT_SO_GET_INFO and the size of struct ipt_getinfo (ip_tables.h). ip6_tables.h has the same. */
const [GET_INFO, INFO_BYTES] = [64, 84];
/** The address family, and SOL_IP or SOL_IPV6. */
const NUMBERS = { 4: { domain: AF_INET, level: 0 }, 6: { domain: AF_INET6, level: 41 } };

/** The kernel counts a chain's rules and the jumps to it as its uses. */
export function nftChainSizes(chains: readonly ChainName[], family: Family): string {
  using calls = new NetlinkCalls(protocol.netfilter);
  const header = Buffer.of(NUMBERS[family].domain, 0, 0, 0);
  const sizes = chains.map(({ table, chain }) => {
    const name = [
      attribute(chainField.table, text(table)),
      attribute(chainField.name, text(chain)),
    ];
    let uses: number | undefined;
    calls.call(GET_CHAIN, 0, Buffer.concat([header, ...name]), ({ type, body }) => {
      if (type === NEW_CHAIN)
        uses = readAttributes(body, header.length).get(chainField.use)?.readUInt32BE(0);
    });
    return uses;
  });
  return sizes.join();
}

/** Asks only for the tables in use, because the question would load any other. */
export function legacyTableSizes(family: Family): string {
  const tables = legacyTables(family).split("\n").filter(Boolean);
  const socket = socketCalls.socket(NUMBERS[family].domain, SOCK_DGRAM | CLOEXEC, 0);
  const sizes = tables.map((table) => {
    const info = Buffer.alloc(INFO_BYTES);
    info.write(table);
    socketCalls.getsockopt(socket, NUMBERS[family].level, GET_INFO, info, int32(INFO_BYTES));
    return info.toString("hex");
  });
  socketCalls.close(socket);
  return sizes.join();
}
