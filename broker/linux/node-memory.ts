// What node set-up remembers between runs: one small file in the state folder, replaced whole.

import { closeSync, fsyncSync, openSync, renameSync, rmSync, writeSync } from "node:fs";
import { dirname } from "node:path";
import { parseMac } from "#core/address/address.ts";
import { BrokerError, asError, inWords } from "#core/errors.ts";
import { parseJson } from "#core/parse-json.ts";
import { isJsonObject } from "#core/written-values.ts";
import {
  NODE_TABLES,
  type NodeMemory,
  type NodeMemoryFile,
  type TakenOver,
} from "#broker/node/machine.ts";
import { readBoundedSync } from "#state/read-bounded.ts";

export interface Warnings {
  warn(about: string, message: string): void;
}

/** A few dozen settings and a table or two. */
const MAX_BYTES = 1_048_576;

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
    if (health === undefined) throw thrown;
    health.warn("node.json", inWords(thrown));
  }
  if (memory?.bootId !== bootId) memory = undefined;
  return {
    load: () => memory ?? nothing,
    save(next) {
      try {
        const { sysctls, takenOver, newTables } = next;
        const empty =
          Object.keys(sysctls).length === 0 && takenOver === undefined && newTables === undefined;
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
  let content: string | undefined;
  try {
    content = readBoundedSync(path, MAX_BYTES);
  } catch (thrown) {
    throw failure("read", path, thrown);
  }
  if (content === undefined) return undefined;
  const parsed = parse(content);
  if (parsed !== undefined) return parsed;
  throw failure("read", path, new Error("it is not what the broker writes"));
}

function parse(content: string): NodeMemory | undefined {
  const value = parseJson(content);
  if (
    !isJsonObject(value) ||
    typeof value["bootId"] !== "string" ||
    !isJsonObject(value["sysctls"])
  )
    return undefined;
  const { bootId, takenOver, newTables } = value;
  const sysctls: Record<string, string> = {};
  for (const [key, old] of Object.entries(value["sysctls"])) {
    if (isSettingName(key) && typeof old === "string") sysctls[key] = old;
  }
  const bridge = isJsonObject(takenOver) ? readTakenOver(takenOver) : undefined;
  const tables = Array.isArray(newTables) ? newTables : [];
  const known = NODE_TABLES.filter((table) => tables.includes(table));
  return {
    bootId,
    sysctls,
    ...(bridge === undefined ? {} : { takenOver: bridge }),
    ...(known.length === 0 ? {} : { newTables: known }),
  };
}

function readTakenOver({ index, mtu, mac }: Record<string, unknown>): TakenOver | undefined {
  if (typeof index !== "number" || typeof mtu !== "number") return undefined;
  const known = typeof mac === "string" ? parseMac(mac) : undefined;
  return { index, mtu, ...(known === undefined ? {} : { mac: known }) };
}

/** Nothing outside /proc/sys/net is ever written, whatever the file says. */
const isSettingName = (key: string): boolean =>
  /^net\/[\w./:@-]+$/.test(key) && !key.includes("..");

function replace(path: string, content: string): void {
  const temporary = `${path}.new`;
  const file = openSync(temporary, "w", 0o600);
  try {
    writeSync(file, content);
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
  renameSync(temporary, path);
  const folder = openSync(dirname(path), "r");
  try {
    fsyncSync(folder);
  } finally {
    closeSync(folder);
  }
}

const failure = (what: string, path: string, cause: unknown): BrokerError =>
  new BrokerError("system-failure", `cannot ${what} ${path}: ${asError(cause).message}`, {
    cause,
    hint: "check the state folder; if the file is damaged, move it away: teardown then leaves sysctls as they are",
  });
