// The arm64 package under user-mode emulation. The emulator translates only parts of netlink, so the broker is not run.

import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ARM64 } from "#packaging/architectures.ts";
import { makeArchives, packageVersion } from "#packaging/package.ts";
import { foldersElves } from "#packaging/tree.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { callEnvironment, confText } from "#test/kit/plugin-call.ts";
import { run } from "#test/kit/process.ts";
import { startNode } from "#test/kit/serving-node.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const EMULATOR = ["qemu-aarch64", "-cpu", "neoverse-n1", "-L", "/usr/aarch64-linux-gnu"];
const undo = new AsyncDisposableStack();
let folder: string;
let deb: string;
const at = (name: string) => join(folder, "usr/lib/cocoon-net", name);
const command = (...words: string[]) => [
  ...EMULATOR,
  at("bin/node"),
  at("cocoon-net.mjs"),
  ...words,
];

beforeAll(async () => {
  folder = undo.use(await temporaryFolder()).path;
  deb = makeArchives(folder, ARM64).deb;
  await run(["dpkg-deb", "--extract", deb, folder]);
});
afterAll(() => undo.disposeAsync());

test("the package and its native files (Node, koffi and the plugin) are for arm64", async () => {
  expect(await run(["dpkg-deb", "--field", deb, "Architecture"])).toBe("arm64\n");
  const headers = await run(["readelf", "-h", ...foldersElves(at("")).map(([file]) => at(file))]);
  expect(headers.match(/(?<=Machine: +)\w+/g)).toEqual(Array(3).fill("AArch64"));
});

test("the command runs, loads its add-on and adopts a pool", async () => {
  await using net = await namespaces("node");
  expect(await run(command("--version"))).toContain(packageVersion());
  await run([...EMULATOR, at("bin/node"), "-e", 'require("koffi")'], {
    cwd: at(""),
  });
  const paths = ["--state-dir", join(folder, "state"), "--cni-conf-dir", join(folder, "net.d")];
  await net.node.exec(
    command("adopt", "--platform", "local", "--subnet", "10.88.100.0/24", ...paths),
  );
  expect(await run(["cat", join(folder, "state/pool.json")])).toContain("10.88.100.1");
});

test("the plugin gets an address from a broker, the command lists it, and DEL releases it", async () => {
  await using node = await startNode();
  await using net = await namespaces("pod");
  const call = (verb: "ADD" | "DEL") =>
    run([...EMULATOR, at("cocoon-ipam")], {
      env: callEnvironment(net.pod.path, { verb, id: "arm" }),
      input: confText(node, { verb }),
    });
  const [ip] = JSON.parse(await call("ADD")).ips[0].address.split("/");
  expect(await run(command("leases", "--socket", node.paths.socket))).toContain(ip);
  await call("DEL");
  expect(await node.namespace.exec(["ip", "route", "show", ip])).toBe("");
});
