// `node packaging/code-cache.ts KIND BUNDLE [FEATURES]` writes each script's code cache: the functions that V8 has compiled by then.

import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector/promises";
import { SourceMap } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { FEATURES_NAME, SCRIPT_NAME, cacheFile, compile, run } from "./command-script.ts";

/** The sources that a broker runs to start and to serve a lease. Other code is compiled when it first runs. */
const SERVING =
  /^(\.\.\/)+(broker\/|core\/|conflist|io\/|journal|service|state|node_modules\/(pino|prom-client)\/)/;
/** Parts that only some nodes, commands or reports use. Each megabyte of the cache adds about 10 ms to every start. */
const OPTIONAL = [
  /\/core\/(cluster|ipam|fsck|moves)\//,
  /\/core\/decide\/(carried-vm|clock-step|hand-over|import-|keep-)/,
  /\/broker\/(cluster|moves|kubernetes|dhcp6|ipv6|offline|peers|web)\//,
  /\/broker\/start\/(member|moves|own-moves|move-ports|kubernetes|cluster-ipv6|ipv6-node|ipv6-vms)\./,
  /\/broker\/addresses\/(?!admission|owner|served-addresses)/,
  /\/broker\/(api-handlers|api\/(import-hosts|operator-routes|reservation-handlers|vm-handlers|vm-policy))\./,
  /\/broker\/(firewall\/(find-drop|nft-rules)|history\/(forecast|read-history)|reconcile\/(findings|fsck|survey))\./,
  /\/broker\/linux\/(dnsmasq|icmp-echo|peer-routes|uplink-routes|evidence\/link-question)\./,
  /\/broker\/(setup\/(lost-rule-reports|node-reports|recorded-uplinks|uplink-keeper)|stores\/lmdb-|telemetry\/problem)/,
  /\/prom-client\/lib\/(defaultMetrics|metrics\/)/,
];
const isServing = (source: string): boolean =>
  SERVING.test(source) && !OPTIONAL.some((part) => part.test(source));

const [node = "", , given, bundle = "", features] = process.argv;
const kind = given === "daemon" ? "daemon" : "command";
const script = compile(bundle);
const scripts = [{ path: bundle, name: SCRIPT_NAME, script }];
if (features !== undefined) {
  const second = compile(features, FEATURES_NAME);
  // The debugger lists only scripts that have run. This creates the script's function and does not call it.
  second.runInThisContext();
  scripts.push({ path: features, name: FEATURES_NAME, script: second });
}
// Whether the optimiser finished in time would show in the cache.
setFlagsFromString("--no-maglev --no-turbofan");

// A node without a pool or settings. The daemon loads its modules, then ends before it changes anything.
const folder = mkdtempSync(join(tmpdir(), "cocoon-net-build-"));
const config = join(folder, "config.yaml");
writeFileSync(config, "");
const nowhere = ["--config", config, "--state-dir", folder, "--socket", join(folder, "socket")];
const training = {
  daemon: [["daemon", "--cni-conf-dir", folder, ...nowhere]],
  command: [["version"], ["--help"], ["status", "--no-cloud", ...nowhere]],
};
for (const words of training[kind]) {
  process.argv = [node, bundle, ...words];
  await run(script, bundle);
}
rmSync(folder, { recursive: true });
if (kind === "daemon") for (const { path, name } of scripts) await compileServingCode(path, name);

// The cache records the flags.
setFlagsFromString("--maglev --turbofan");
for (const { path, script: compiled } of scripts) {
  const file = cacheFile(path);
  writeFileSync(`${file}.new`, compiled.createCachedData(), { mode: 0o644 });
  renameSync(`${file}.new`, file);
}
// Not the exit code of the last command.
process.exit(0);

/** A build cannot serve a VM. But V8 also compiles every function in whose lines a debugger looks for breakpoints. */
async function compileServingCode(path: string, name: string): Promise<void> {
  const map = new SourceMap(JSON.parse(readFileSync(`${path}.map`, "utf8")));
  const session = new Session();
  let [scriptId, lines] = ["", 0];
  session.connect();
  session.on("Debugger.scriptParsed", ({ params }) => {
    if (params.url === name) [scriptId, lines] = [params.scriptId, params.endLine];
  });
  await session.post("Debugger.enable");
  if (lines === 0) throw new Error(`the debugger does not list ${path}`);
  let start: number | undefined;
  for (let line = 0; line <= lines; line++) {
    const entry = map.findEntry(line, 0);
    if (line < lines && "originalSource" in entry && isServing(entry.originalSource))
      start ??= line;
    else if (start !== undefined) {
      await session.post("Debugger.getPossibleBreakpoints", {
        start: { scriptId, lineNumber: start - 1 },
        end: { scriptId, lineNumber: line },
      });
      start = undefined;
    }
  }
  session.disconnect();
}
