// Runs the commands of a manual page through a shell, as printed.

import { readFileSync } from "node:fs";
import type { EtcdMember } from "#test/kit/etcd-server.ts";
import { run } from "#test/kit/process.ts";
import type { RedisServer } from "#test/kit/redis-server.ts";

/** The shell blocks of one section. */
export function printed(page: string, heading: string): readonly string[] {
  const text = readFileSync(new URL(`../../docs/${page}`, import.meta.url), "utf8");
  const section = text.split("\n## ").find((one) => one.startsWith(`${heading}\n`)) ?? "";
  const blocks = [...section.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block = ""]) => block);
  if (blocks.length === 0) throw new Error(`${page} has no commands under ${heading}`);
  return blocks;
}

export const inShell = (...lines: readonly string[]) => [
  "bash",
  "--norc",
  "-e",
  "-o",
  "pipefail",
  "-c",
  lines.join("\n"),
];

export const withEtcdctl = ({ address }: EtcdMember, ...lines: readonly string[]) =>
  run(
    inShell(
      `export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=${address} ETCDCTL_COMMAND_TIMEOUT=60s ETCDCTL_DIAL_TIMEOUT=60s`,
      ...lines,
    ),
  );

export const withRedisCli = ({ port }: RedisServer, ...lines: readonly string[]) =>
  run(inShell(`redis-cli() { command redis-cli -p ${port} "$@"; }`, ...lines));

/** Creates the manual's roles and these users, each with the password `secret`, and turns authentication on. */
export const grantRoles = (
  member: EtcdMember,
  users: Readonly<Record<string, readonly string[]>>,
) =>
  withEtcdctl(
    member,
    ...printed("reference/store.md", "Restrict access to etcd"),
    ...Object.entries({ root: ["root"], ...users }).flatMap(([name, roles]) => [
      `etcdctl user add ${name}:secret`,
      ...roles.map((role) => `etcdctl user grant-role ${name} ${role}`),
    ]),
    "etcdctl auth enable",
  );
