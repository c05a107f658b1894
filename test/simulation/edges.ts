// The simulation's bundle has these in the place of the product's functions that reach the disk and the store.

import type { CentralStore } from "#cluster/central-store.ts";
import { MEMBER_FILE } from "#state/member-file.ts";
import { currentProcess, sleep, time } from "./time.ts";

/** The files of all machines, by path. */
export const files = new Map<string, string>();
/** Each machine has an address of its own for the store. */
export const stores = new Map<string, () => CentralStore>();

export const openCentralStore = async (address: string) => stores.get(address)!();
export const readBounded = async (path: string) => files.get(path);
export const readBoundedSync = (path: string) => files.get(path);
/** No simulated command runs beside its machine's broker. */
export const lockProvisioning = () => ({ [Symbol.dispose]: () => undefined });

export async function replaceFile(path: string, content: string): Promise<void> {
  // All simulated nodes share one queue for this file. A process that died in its turn would stop the others.
  if (path.endsWith(MEMBER_FILE)) files.set(path, content);
  else await writeSlowly(() => files.set(path, content));
}

/** The process may die before the write, or after it and before it learns the result. */
export async function writeSlowly(write: () => void): Promise<void> {
  await sleep(1 + time.random.below(5));
  write();
  currentProcess().wrote();
  await sleep(1);
}
