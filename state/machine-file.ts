// Which machine a state folder belongs to. A cloned disk brings the folder to another machine.

import { basename, dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { readBounded } from "./read-bounded.ts";
import * as z from "zod/mini";
import { readJsonFile, writeJsonFile } from "./json-file.ts";

const MAX_BYTES = 4_096;
const DMI_UUID = "/sys/class/dmi/id/product_uuid";

const schema = z.object({
  /** The identity in member.json that this file is about. */
  instance: z.string(),
  /** Of the machine and the boot that registered last; empty where the machine has no DMI UUID. */
  uuid: z.string(),
  bootId: z.string(),
  /** That machine's own IPv4 address. */
  address: z.optional(z.string()),
  /** The proof that this machine is a clone. */
  clone: z.optional(z.string()),
});
export type MachineFile = z.infer<typeof schema>;

/** A file of its own: older releases rewrite member.json, and an operator may delete this one. */
export const machineFileBeside = (memberFile: string): string =>
  join(dirname(memberFile), `${basename(memberFile, ".json")}-machine.json`);

export async function readMachineUuid(): Promise<string> {
  const text = await readBounded(DMI_UUID, MAX_DMI_BYTES).catch(() => undefined);
  return text?.trim().toLowerCase() ?? "";
}
/** sysfs reports the size of a page. */
const MAX_DMI_BYTES = 65_536;

/** Undefined where the file is missing, damaged or about another identity. The next registration writes it again. */
export async function readMachine(
  memberFile: string,
  instance: string,
): Promise<MachineFile | undefined> {
  const file = await readJsonFile(machineFileBeside(memberFile), schema, MAX_BYTES);
  return file?.instance === instance ? file : undefined;
}

export async function keepMachine(memberFile: string, file: MachineFile): Promise<void> {
  if (isDeepStrictEqual(await readMachine(memberFile, file.instance), file)) return;
  await writeJsonFile(machineFileBeside(memberFile), file);
}

/** Why the machine with this DMI UUID is not the one that wrote the file; undefined where nothing shows that. */
export function cloneProof(file: MachineFile | undefined, uuid: string): string | undefined {
  if (file === undefined || file.uuid === "" || uuid === "" || file.uuid === uuid)
    return file?.clone;
  return `its DMI UUID is ${uuid}, not ${file.uuid}`;
}
