// doctor against the runtime's and the kubelet's own settings, and hints on a DaemonSet node.

import { mkdir, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { checkKubelet } from "#cli/doctor/kubelet-checks.ts";
import { loadConfig } from "#config/load.ts";
import { withKubectlHints } from "#core/daemon-set-hints.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { parsePoolFile } from "#state/pool-file.ts";

async function check(files: Record<string, string>, kubelet?: string) {
  await using folder = await temporaryFolder();
  const running = { "proc/7/comm": "kubelet\n", "proc/7/cmdline": kubelet?.replaceAll(" ", "\0") };
  for (const [name, text] of Object.entries({ ...files, ...(kubelet && running) })) {
    await mkdir(dirname(join(folder.path, name)), { recursive: true });
    await writeFile(join(folder.path, name), text ?? "");
  }
  for (const pid of ["self", "7"]) {
    await mkdir(join(folder.path, "proc", pid, "ns"), { recursive: true });
    await symlink("net:[1]", join(folder.path, "proc", pid, "ns/net"));
  }
  const config = await loadConfig({ environment: {}, readFile: () => undefined });
  const pool = parsePoolFile(
    '{"platform":"local","subnet":"10.9.0.0/26","gateway":"10.9.0.1"}',
    "pool.json",
  );
  const places = { root: folder.path, processes: join(folder.path, "proc") };
  return (await checkKubelet(config, pool, places)).map(
    ({ state, detail }) => `${state}: ${detail}`,
  );
}

test("containerd without bin_dir looks in /opt/cni/bin alone", async () => {
  const host = { "usr/lib/cni/bridge": "", "opt/cni/bin/cocoon-ipam": "" };
  const withConfig = (text: string) => ({ ...host, "etc/containerd/config.toml": text });
  const lack = "the container runtime looks only in /opt/cni/bin, which lacks bridge";
  expect(await check(withConfig("version = 2"))).toEqual([`warning: ${lack}`]);
  expect(await check(withConfig(""), "kubelet --max-pods=9")).toEqual([`problem: ${lack}`]);
  expect(await check({ ...withConfig(""), "opt/cni/bin/bridge": "" })).toEqual([]);
  expect(await check(withConfig('disabled_plugins = ["cri"]'))).toEqual([]);
});

test("maxPods comes from the flag, the config file or the default", async () => {
  const file = { "proc/7/root/k.yaml": "maxPods: 62" };
  const exceeds = (pods: number) => [
    `warning: the kubelet's maxPods is ${pods}, and the pool has 61 addresses`,
  ];
  expect(await check({}, "kubelet")).toEqual(exceeds(110));
  expect(await check(file, "kubelet --config /k.yaml")).toEqual(exceeds(62));
  expect(await check(file, "kubelet --config=/k.yaml --max-pods 61")).toEqual([]);
});

test("a dual-stack node", async () => {
  expect(await check({}, "kubelet --max-pods=9 --node-ip=192.0.2.2,2001:db8::2")).toEqual([
    expect.stringContaining("dual-stack"),
  ]);
});

test.each([
  ["systemctl restart cocoon-net; or wait", "kubectl -n kube-system delete pod p; or wait"],
  ["journalctl -u cocoon-net -p warning", "kubectl -n kube-system logs p"],
  ["systemctl stop cocoon-net.", "kubectl label node n cocoon-net/disabled=true."],
  [
    "systemctl enable cocoon-net && systemctl restart cocoon-net",
    "kubectl -n kube-system delete pod p",
  ],
  ["journalctl -u cocoon-net-serve", "journalctl -u cocoon-net-serve"],
])("in a pod, %s", (hint, expected) => {
  expect(withKubectlHints(hint, { pod: "p", node: "n" })).toBe(expected);
});
