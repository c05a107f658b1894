// What commands do with the ledger when no broker runs, loaded together as work.ts is, and apart from it: most nodes that are
// torn down or set up have no ledger to read.

import { writeCopyFile } from "#state/copy-file.ts";
import { holdersOf } from "./holders.ts";
import { copyLedger, planRestoration, restoreLedger } from "./ledger-copies.ts";
import { fsckOffline } from "./offline-fsck.ts";
import { readStoredNode } from "./stored-node.ts";

export const ledgerWork = {
  copyLedger,
  fsckOffline,
  holdersOf,
  planRestoration,
  readStoredNode,
  restoreLedger,
  writeCopyFile,
} as const;
