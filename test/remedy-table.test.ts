// The table of problems: a test runs each command, advice hides no command, and facts stay text.

import { execFileSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { Rows } from "#core/problems/row.ts";
import { PROBLEMS, problemOf } from "#core/problems/table.ts";

const rows = Object.entries<Rows[string]>(PROBLEMS);
const tests = globSync("**/*.ts", { cwd: import.meta.dirname })
  .map((path) => readFileSync(`${import.meta.dirname}/${path}`, "utf8"))
  .join("\n");
const followed = new Set(
  [...tests.matchAll(/followRemedy\(\s*[\w.]+,\s*"([^"]+)"/g)].map(([, key]) => key),
);

/** These commands change the kernel, the packages or another service of the machine, which no test may do. */
const NEEDS_THE_MACHINE = /^(modprobe|apt-get install|systemctl restart \{unit\})( |$)/;
/** Rows whose call sites still have the old form. */
const NOT_YET_STAGED: readonly string[] = [
  "duplicate-address",
  "settings/fixed",
  "settings/set-up",
  "found",
  "strangers",
  "import",
  "leases.json",
  "control-socket",
  "conflist",
  "default network",
  "guest conflist/withheld",
  "cluster",
  "cluster-conflict",
  "node-closed",
  "store-behind",
  "cluster-reservations",
  "moves/late",
  "missing-addresses",
  "unrouted-addresses",
  "follow/failed",
  "follow/stranded",
  "page/store",
  "page/node-down",
  "page/nodes-down",
  "page/node-full",
  "page/pool-full",
  "dhcp socket",
  "dhcp settings/no-resolver",
  "dhcp settings/route",
  "offer-unaccepted",
  "client-refused/unbound",
  "client-refused/limit",
  "client-refused/nak",
  "broker/stopped",
  "broker/silent",
  "kernel",
  "forwarding",
  "firewall",
  "go version",
  "guest ports",
  "guest mac check",
  "dhcp port/own",
  "dhcp port/taken",
  "default network/no-broker",
  "cluster/no-member",
  "cluster/no-store",
  "start at boot/missing",
  "start at boot/masked",
  "start at boot/no-program",
  "start at boot/disabled",
  "outbound traffic/unmanaged",
  "outbound traffic/skipped",
  "not-serving",
  "not-serving/stopped",
  "not-serving/hangs",
  "disk-full",
  "host lock",
  "reload",
  "config",
  "settings/changed",
  "settings/unusable",
  "settings/adopt",
  "settings/default",
  "conntrack",
  "lost rules/service",
  "lost rules/ufw",
  "enlarge/by-hand",
  "enlarge/movable",
  "enlarge/size",
  "enlarge/interfaces",
  "enlarge/attached",
  "enlarge/cluster",
  "enlarge/block",
  "pool.json",
  "pool.json/restart",
  "pool.json/reload",
  "addresses",
  "draining-block",
  "detached ports",
  "dropped frames/mac-known",
  "dropped frames/leased",
  "dropped frames/routed",
  "dropped frames/static",
  "dropped frames/floating",
  "frame log",
  "guard tables",
  "pool/missing",
  "pool/left-out",
  "served pool",
  "provisioning/interrupted",
  "provisioning/degraded",
  "nic/down",
  "nic/address",
  "nic/managed",
  "guest agent/unreadable",
  "guest agent/route",
  "guest agent/aliases",
  "init/warned",
  "cluster/missing",
  "alarms",
  "lost DHCP requests",
];

test("a test stages each problem that has a command, and runs that command", () => {
  const untested = rows
    .filter(([, { run }]) => run !== undefined && !NEEDS_THE_MACHINE.test(run))
    .map(([key]) => key)
    .filter((key) => !followed.has(key) && !NOT_YET_STAGED.includes(key));
  expect(untested).toEqual([]);
});

test("each row has a remedy, and its advice names no command", () => {
  const command =
    /\b(cocoon-net [a-z]|(system|journal|sys|kube|etcd)ctl|apt-get|modprobe|ip (-|link|route|rule|addr)|nft [a-z']|iptables -|firewall-cmd)|`/;
  const wrong = rows.filter(([, { advice, run }]) =>
    advice === undefined ? run === undefined : command.test(advice),
  );
  expect(wrong).toEqual([]);
});

test.each(["tap0", "a b", "it's", "$(id)", "a && b", "<x>", "{bridge}", ""])(
  "a shell reads the printed command as its arguments, for the name %j",
  (port) => {
    const { next, commands } = problemOf("detached ports", { mac: "m", port, bridge: "cni0" });
    const read = execFileSync("sh", ["-c", String.raw`printf '%s\n' ${next}`], {
      encoding: "utf8",
    });
    expect(commands).toEqual([["ip", "link", "set", port, "master", "cni0"]]);
    expect(read.split("\n").slice(0, -1)).toEqual(commands[0]);
  },
);
