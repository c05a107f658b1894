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

test("a test stages each problem that has a command, and runs that command", () => {
  const untested = rows
    .filter(([, { run }]) => run !== undefined && !NEEDS_THE_MACHINE.test(run))
    .map(([key]) => key)
    .filter((key) => !followed.has(key));
  expect(untested).toEqual([]);
});

test("no key is in two files of the table", async () => {
  const folder = `${import.meta.dirname}/../core/problems`;
  const modules = await Promise.all(globSync(`${folder}/*.ts`).map((path) => import(path)));
  const keys = modules
    .flatMap((module) => Object.entries<object>(module))
    .flatMap(([name, part]) => (name.endsWith("_PROBLEMS") ? Object.keys(part) : []));
  expect(keys.toSorted()).toEqual(Object.keys(PROBLEMS).toSorted());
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
