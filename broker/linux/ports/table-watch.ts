// A further subscription to the changes of nftables, for tables that another task keeps.

import { signalInput } from "#broker/linux/input-signal.ts";
import { NetlinkCalls, protocol } from "#broker/linux/netlink/netlink-calls.ts";
import type { NftSets } from "#broker/node/port-kernel.ts";
import { NFNLGRP_NFTABLES, tableWriters } from "./nft-sets.ts";

const NOTIFICATION_BYTES = 4 << 20;

export interface TableWatch extends Pick<NftSets, "writers">, Disposable {
  /** Calls back once when a table may have changed. Read the changes after this call. */
  readonly onceInput: (action: () => void) => void;
}

/** Changes from the netlink port `ownPort` are not reported. Neither are new elements in the sets that others may fill. */
export function watchTables(
  ownPort: number | undefined,
  mayBeFilled: (set: string) => boolean,
): TableWatch {
  using opened = new DisposableStack();
  const notifications = opened.use(
    new NetlinkCalls(protocol.netfilter, [NFNLGRP_NFTABLES], NOTIFICATION_BYTES, ownPort),
  );
  let waiting: (() => void) | undefined;
  const signal = opened.use(signalInput(notifications.fd, () => waiting?.()));
  const held = opened.move();
  return {
    writers: (tables) => tableWriters(notifications, tables, mayBeFilled),
    onceInput(action) {
      waiting = action;
      signal.arm();
    },
    [Symbol.dispose]: () => held.dispose(),
  };
}
