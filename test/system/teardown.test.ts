// teardown in a network namespace of its own: our routes and our bridge go, what is another's stays.

import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { BRIDGE_ALIAS } from "#broker/node/desired.ts";
import { COCOON_NET } from "#test/kit/broker-process.ts";

function namespace() {
  const root = mkdtempSync(join(tmpdir(), "cocoon-net-teardown-"));
  const name = `cntd${process.pid}`;
  const settings = ["--state-dir", root, "--cni-conf-dir", join(root, "cni"), "--bridge", "cnbr0"];
  const inside = (command: string, ...args: readonly string[]) =>
    execFileSync("ip", ["netns", "exec", name, command, ...args], { encoding: "utf8" });
  execFileSync("ip", ["netns", "add", name]);
  return {
    root,
    inside,
    command: (verb: string, ...more: readonly string[]) =>
      inside(COCOON_NET, verb, ...settings, ...more),
    [Symbol.dispose]() {
      execFileSync("ip", ["netns", "delete", name]);
      rmSync(root, { recursive: true, force: true });
    },
  };
}

/** The folder of the test's own lane: nothing is written on the machine. */
function emptyCronFolder(): Disposable {
  execFileSync("mount", ["-t", "tmpfs", "cron", CRON_FOLDER]);
  return { [Symbol.dispose]: () => void execFileSync("umount", [CRON_FOLDER]) };
}
const CRON_FOLDER = "/etc/cron.d";
const CRON_FILE = `${CRON_FOLDER}/cocoon-net-fix-alias`;
const CRON_LINE =
  "@reboot root ip route del local 10.231.49.0/24 dev eth0 table local 2>/dev/null || true\n";

test.each([
  ["our bridge goes, and the Go version's file", BRIDGE_ALIAS, CRON_LINE, false],
  ["another's bridge stays, and a file that somebody changed", "flannel", `# ${CRON_LINE}`, true],
])("%s; our routes go (NODE-25)", (_what, alias, cron, stays) => {
  using node = namespace();
  using _folder = emptyCronFolder();
  writeFileSync(CRON_FILE, cron);
  const { inside, command } = node;
  command("adopt", "--platform", "local", "--subnet", "10.231.49.0/24", "--manage-iptables");
  inside("ip", "link", "add", "cnbr0", "type", "bridge");
  inside("ip", "link", "set", "cnbr0", "up", "alias", alias);
  inside("ip", "route", "add", "10.231.49.5/32", "dev", "cnbr0", "proto", "204");
  inside("ip", "route", "add", "10.9.9.9/32", "dev", "cnbr0", "proto", "static");
  const socket = ["--socket", join(node.root, "broker.sock")];

  const plan = command("teardown", "--dry-run", ...socket);
  expect(plan).toContain("remove 1 host routes");
  expect(plan.includes(CRON_FILE)).toBe(!stays);
  expect(inside("ip", "route")).toContain("10.231.49.5");
  command("teardown", ...socket);
  expect(inside("ip", "route")).not.toContain("10.231.49.5");
  expect(inside("ip", "-o", "link").includes("cnbr0")).toBe(stays);
  expect(inside("ip", "route").includes("10.9.9.9")).toBe(stays);
  expect(existsSync(CRON_FILE)).toBe(stays);
  expect(existsSync(join(node.root, "pool.json"))).toBe(false);
});
