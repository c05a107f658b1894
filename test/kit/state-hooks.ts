// Preloaded into a broker. It appends each version of pool.json and member.json to `<file>.versions`, and it kills the broker at the
// point of a write of pool.json that `pool.json.kill` names.

import childProcess from "node:child_process";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

const { rename } = fs.promises;
const { spawn } = childProcess;
let point = "";

function dieAt(here: string): void {
  if (here === point) process.kill(process.pid, "SIGKILL");
}

fs.promises.rename = async (from, to) => {
  const path = String(to);
  if (!/\/(pool|member)\.json$/.test(path)) return rename(from, to);
  if (fs.existsSync(`${path}.kill`)) {
    point = fs.readFileSync(`${path}.kill`, "utf8");
    fs.rmSync(`${path}.kill`);
  }
  dieAt("before the write");
  const line = JSON.stringify(JSON.parse(fs.readFileSync(from, "utf8")));
  await rename(from, to);
  fs.appendFileSync(`${path}.versions`, `${line}\n`);
  dieAt("after the write");
};

// The set-up runs iptables after it has changed the bridge.
childProcess.spawn = ((...words: Parameters<typeof spawn>) => {
  dieAt("during the set-up");
  return spawn(...words);
}) as typeof spawn;
syncBuiltinESMExports();
