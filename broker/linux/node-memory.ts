// What node set-up remembers between runs: one small file in the state folder, replaced whole.

import { renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import * as z from "zod/mini";
import { parseMac } from "#core/address/address.ts";
import { BrokerError, asError, inWords } from "#core/errors.ts";
import { parseJson } from "#core/parse-json.ts";
import { NODE_TABLES, type NodeMemory, type NodeMemoryFile } from "#broker/node/machine.ts";
import { readBoundedSync } from "#state/read-bounded.ts";
import { syncFolder } from "#state/replace-file.ts";

export interface Warnings {
  warn(about: string, message: string): void;
}

/** A few dozen settings and a table or two. */
const MAX_BYTES = 1_048_576;

/** A damaged part is left out, so that teardown still restores the others. */
const schema = z.object({
  bootId: z.string(),
  sysctls: z.record(z.string(), z.unknown()),
  takenOver: z.catch(
    z.optional(z.object({ index: z.number(), mtu: z.number(), mac: z.catch(z.string(), "") })),
    undefined,
  ),
  newTables: z.catch(z.array(z.unknown()), []),
  ipv6Tables: z.optional(z.unknown()),
  ipv6Prefixes: z.catch(
    z.array(z.object({ prefix: z.string(), until: z.optional(z.number()) })),
    [],
  ),
});

/**
 * After a reboot the kernel has its own values again, and what was remembered no longer counts. Nor does it when the
 * file cannot be read: that is warned of, or an error where nobody takes warnings.
 */
export function openNodeMemory(path: string, bootId: string, health?: Warnings): NodeMemoryFile {
  const nothing: NodeMemory = { bootId, sysctls: {} };
  let memory: NodeMemory | undefined;
  try {
    memory = read(path);
  } catch (thrown) {
    const error = failure("read", path, thrown);
    if (health === undefined) throw error;
    health.warn("node.json", inWords(error));
  }
  if (memory?.bootId !== bootId) memory = undefined;
  return {
    load: () => memory ?? nothing,
    save(next) {
      try {
        const { sysctls, takenOver, newTables, ipv6Tables, ipv6Prefixes } = next;
        const empty =
          Object.keys(sysctls).length === 0 &&
          takenOver === undefined &&
          (newTables ?? ipv6Tables ?? ipv6Prefixes) === undefined;
        if (empty) rmSync(path, { force: true });
        else replace(path, `${JSON.stringify(next, null, 2)}\n`);
      } catch (thrown) {
        throw failure("write", path, thrown);
      }
      memory = next;
    },
  };
}

function read(path: string): NodeMemory | undefined {
  const text = readBoundedSync(path, MAX_BYTES);
  if (text === undefined) return undefined;
  const { data } = z.safeParse(schema, parseJson(text));
  if (data === undefined) throw new Error("it is not what the broker writes");
  const { bootId, takenOver, newTables, ipv6Tables, ipv6Prefixes } = data;
  const sysctls: Record<string, string> = {};
  for (const [key, old] of Object.entries(data.sysctls))
    if (isSettingName(key) && typeof old === "string") sysctls[key] = old;
  const mac = parseMac(takenOver?.mac ?? "");
  const known = NODE_TABLES.filter((table) => newTables.includes(table));
  return {
    bootId,
    sysctls,
    ...(takenOver && {
      takenOver: { index: takenOver.index, mtu: takenOver.mtu, ...(mac && { mac }) },
    }),
    ...(known.length > 0 && { newTables: known }),
    ...(ipv6Prefixes.length > 0 && { ipv6Prefixes }),
    ...(Array.isArray(ipv6Tables) && {
      ipv6Tables: NODE_TABLES.filter((table) => ipv6Tables.includes(table)),
    }),
  };
}

/** Nothing outside /proc/sys/net is ever written, whatever the file says. */
const isSettingName = (key: string): boolean =>
  /^net\/[\w./:@-]+$/.test(key) && !key.includes("..");

function replace(path: string, content: string): void {
  const temporary = `${path}.new`;
  writeFileSync(temporary, content, { mode: 0o600, flush: true });
  renameSync(temporary, path);
  syncFolder(dirname(path));
}

const failure = (what: string, path: string, cause: unknown): BrokerError =>
  new BrokerError("system-failure", `cannot ${what} ${path}: ${asError(cause).message}`, {
    cause,
    hint: "check the state folder; if the file is damaged, move it away: teardown then leaves sysctls as they are",
  });
