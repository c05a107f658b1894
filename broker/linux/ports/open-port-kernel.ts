// Opens the sockets through which the broker follows and guards the bridge's ports.

import { readlinkSync } from "node:fs";
import { crc32 } from "node:zlib";
import { readBootId } from "#broker/linux/boot.ts";
import { sysctls } from "#broker/linux/sysctl.ts";
import type { NftSets, PortKernel } from "#broker/node/port-kernel.ts";
import { openForwardingDatabase } from "#broker/linux/evidence/forwarding-database.ts";
import { signalInput } from "#broker/linux/input-signal.ts";
import { interfaceIndex, socketCalls } from "#broker/linux/libc.ts";
import { openFrameSocket } from "#broker/linux/packets/dhcp-libc.ts";
import { checkDhcpPort } from "#broker/linux/packets/dhcp-socket.ts";
import { type DescriptorStore, bindFrameLog, lastingFrameLog } from "./frame-log.ts";
import { NetlinkCalls, isSpoken, protocol } from "#broker/linux/netlink/netlink-calls.ts";
import { NFNLGRP_NFTABLES, nftSets } from "./nft-sets.ts";
import { scanBridge, sendArpReply } from "./port-arp.ts";
import { portLinks } from "./port-links.ts";

const RTNLGRP_LINK = 1;
const NOTIFICATION_BYTES = 4 << 20;
/** Holds at least as many requests as the DHCP socket. */
const REQUEST_LOG_BYTES = 16 << 20;
/** Holds the IPv6 solicitations of a full bridge that starts at once. */
const REPORT_LOG_BYTES = 16 << 20;

export interface OpenedPortKernel extends PortKernel, Disposable {
  /** Netlink port of the socket that changes sets. */
  readonly setsPort: number | undefined;
}

export function openPortKernel(bridge: string, systemd?: DescriptorStore): OpenedPortKernel {
  using opened = new DisposableStack();
  const linkChanges = opened.use(
    new NetlinkCalls(protocol.route, [RTNLGRP_LINK], NOTIFICATION_BYTES),
  );
  const links = portLinks(opened.use(new NetlinkCalls(protocol.route)), linkChanges);
  const forwarding = opened.use(openForwardingDatabase(() => interfaceIndex(bridge)));
  const { inputs, ...netfilter } = isSpoken(protocol.netfilter)
    ? openNetfilter(opened, systemd)
    : NO_NETFILTER;
  let waiting: (() => void) | undefined;
  const signals = [linkChanges, ...inputs].map(({ fd }) =>
    opened.use(
      signalInput(fd, () => {
        const action = waiting;
        waiting = undefined;
        action?.();
      }),
    ),
  );
  const held = opened.move();
  let arp: number | undefined;
  return {
    ...netfilter,
    links,
    boot: crc32(readBootId() + readlinkSync("/proc/thread-self/ns/net")),
    filtersBridge: () => sysctls.read("net/bridge/bridge-nf-call-iptables") === "1",
    onceInput(action) {
      waiting = action;
      for (const signal of signals) signal.arm();
    },
    learnedPort: (mac) => forwarding.portOf(mac),
    sendArpReply(port, from, to) {
      arp ??= held.adopt(openFrameSocket(), socketCalls.close);
      sendArpReply(arp, port, from, to);
    },
    checkDhcpPort: () => checkDhcpPort(bridge),
    scan: scanBridge,
    [Symbol.dispose]: () => held.dispose(),
  };
}

interface Netfilter extends Pick<OpenedPortKernel, "sets" | "setsPort" | "logs"> {
  readonly inputs: readonly NetlinkCalls[];
}

const NO_SETS: NftSets = {
  change() {
    throw new Error("this kernel has no nftables");
  },
  keys: () => undefined,
  writers: () => 0,
};
const NO_NETFILTER: Netfilter = { sets: NO_SETS, setsPort: undefined, logs: undefined, inputs: [] };

function openNetfilter(opened: DisposableStack, systemd: DescriptorStore | undefined): Netfilter {
  const open = (groups: readonly number[] = [], bytes?: number, ignored?: number): NetlinkCalls =>
    opened.use(new NetlinkCalls(protocol.netfilter, groups, bytes, ignored));
  const calls = open();
  const setsPort = calls.port();
  const notifications = open([NFNLGRP_NFTABLES], NOTIFICATION_BYTES, setsPort);
  const requests = lastingFrameLog(open([], REQUEST_LOG_BYTES), systemd);
  const reportSocket = open([], REPORT_LOG_BYTES);
  const reports = bindFrameLog(reportSocket);
  const logs = requests === undefined || reports === undefined ? undefined : { requests, reports };
  return {
    sets: nftSets(calls, notifications),
    setsPort,
    logs,
    inputs: [reportSocket, notifications],
  };
}
