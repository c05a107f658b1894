// Commands that write conflists: what they keep of an existing file, and when they hold back.

import { mkdir, readFile, readdir, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { writeGuestNetwork } from "#cli/node-networks.ts";
import { buildContainerNetwork } from "#conflist/container-network.ts";
import { earlierNetwork, listNetworks } from "#conflist/default-network.ts";
import { loadConfig } from "#config/load.ts";
import { runCommand } from "#test/cli/run-command.ts";
import { COCOON_IPAM } from "#test/kit/broker-process.ts";
import { linkStockPlugins } from "#test/kit/stock-plugins.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

async function host() {
  const folder = await temporaryFolder();
  const [root, conf] = [folder.path, join(folder.path, "net.d")];
  await mkdir(conf);
  await linkStockPlugins(root);
  await symlink(COCOON_IPAM, join(root, "cocoon-ipam"));
  const folders = ["--cni-bin-dir", root, "--cni-conf-dir", conf, "--state-dir", root];
  const file = join(conf, "29-cocoon-net.conflist");
  return {
    root,
    conf,
    file,
    read: async () => JSON.parse(await readFile(file, "utf8")),
    run: (...flags: string[]) => runCommand(["conflist", ...folders, ...flags]),
    [Symbol.asyncDispose]: () => folder[Symbol.asyncDispose](),
  };
}

test("--write honours --dry-run and another default network, and JSON says what differs", async () => {
  await using at = await host();
  const listed = async () => JSON.parse((await at.run("-o", "json")).out);
  await writeFile(join(at.conf, "87-podman.conflist"), '{"name":"podman"}');
  expect((await at.run("--write", "--dry-run", "--make-default")).out).toContain(
    `write ${at.file}`,
  );
  expect(await at.run("--write")).toMatchObject({
    code: 2,
    err: expect.stringContaining("podman"),
  });
  expect(await listed()).toMatchObject([{ differs: true }, { differs: true }]);
  expect((await at.run("--write", "--make-default")).code).toBe(0);
  expect(await listed()).toMatchObject([{ differs: false }, { differs: false }]);
});

test("with vms-only, only the VMs' conflist is written, and never as the first", async () => {
  await using at = await host();
  expect(await at.run("--write", "--vms-only")).toMatchObject({ code: 2 });
  expect(await readdir(at.conf)).toEqual([]);
  await writeFile(join(at.conf, "10-calico.conflist"), '{"name":"calico"}');
  expect(await at.run("--write", "--vms-only", "--make-default")).toMatchObject({ code: 2 });
  expect(await at.run("--write", "--vms-only")).toMatchObject({ code: 0 });
  expect(await readdir(at.conf)).toEqual(["10-calico.conflist", "30-cocoon-dhcp.conflist"]);
});

test("additions stay, our own keys are corrected, and a byte order mark is removed", async () => {
  await using at = await host();
  await at.run("--write");
  const wanted = await at.read();
  wanted.disableCheck = true;
  wanted.plugins[0].ipam.waitSeconds = 30;
  wanted.plugins[0].ipam.routes.push({ dst: "10.7.0.0/16" });
  wanted.plugins[1].snat = false;
  wanted.plugins.splice(1, 0, { type: "tuning" }, { type: "absent" });
  const edited = structuredClone(wanted);
  Object.assign(edited.plugins[0], {
    MTU: 9000,
    bridge: "other",
    capabilities: { ipRanges: true },
  });
  for (const text of [JSON.stringify(edited), `\uFEFF${JSON.stringify(wanted)}`]) {
    await writeFile(at.file, text);
    expect((await at.run("--write")).err).toContain("warning: absent is not in");
    expect(await at.read()).toEqual(wanted);
  }
});

test("a file with a syntax error is saved before it is replaced; portmap is optional", async () => {
  await using at = await host();
  await rm(join(at.root, "portmap"));
  await writeFile(at.file, '{"name":"cocoon-net",}');
  await at.run("--write");
  expect((await at.read()).plugins).toMatchObject([{ type: "bridge" }]);
  expect(await readFile(`${at.file}.invalid`, "utf8")).toBe('{"name":"cocoon-net",}');
});

test("a file whose network was renamed is saved before it is replaced", async () => {
  await using at = await host();
  const renamed = '{"name":"mine","plugins":[{"type":"bridge"},{"type":"bandwidth"}]}';
  await writeFile(at.file, renamed);
  await at.run("--write");
  expect((await at.read()).name).toBe("cocoon-net");
  expect(await readFile(`${at.file}.invalid`, "utf8")).toBe(renamed);
});

test.each([
  { runtime: false, other: undefined, written: true },
  { runtime: true, other: undefined, written: false },
  { runtime: true, other: "10-flannel.conflist", written: true },
  { runtime: false, other: "87-podman.conflist", written: false },
])(
  "init and adopt never make the VMs' network a default: %j",
  async ({ runtime, other, written }) => {
    await using at = await host();
    await mkdir(join(at.root, "etc/containerd"), { recursive: true });
    if (runtime)
      await writeFile(
        join(at.root, "etc/containerd/config.toml"),
        `[plugins.cri.cni]\nconf_dir = "${at.conf}"`,
      );
    if (other) await writeFile(join(at.conf, other), '{"name":"other"}');
    const config = await loadConfig({
      flags: { cniConfDir: at.conf, stateDir: at.root },
      environment: {},
    });
    // A healthy first node gets no advice.
    const unwritten = other ? /default network/ : /^$/;
    expect(await writeGuestNetwork(config, at.root)).toMatch(written ? /wrote/ : unwritten);
    expect((await readdir(at.conf)).includes("30-cocoon-dhcp.conflist")).toBe(written);
  },
);

test("bandwidth is chained only for Kubernetes, and only where it is installed", async () => {
  await using at = await host();
  const chain = async (kubernetes: boolean) => {
    const { conflist } = await buildContainerNetwork({
      bridge: "cni0",
      mtu: 1500,
      socket: "/s",
      spool: "/p",
      kubernetes,
      confFolder: at.conf,
      pluginFolders: [at.root],
    });
    return JSON.parse(conflist.text).plugins.slice(1);
  };
  const portmap = { type: "portmap", capabilities: { portMappings: true } };
  expect(await chain(true)).toEqual([portmap]);
  await symlink("/usr/lib/cni/bandwidth", join(at.root, "bandwidth"));
  expect(await chain(false)).toEqual([portmap]);
  expect(await chain(true)).toEqual([
    portmap,
    { type: "bandwidth", capabilities: { bandwidth: true } },
  ]);
});

test.for([
  [{ type: "multus", delegates: [{ plugins: [{ ipam: { type: "cocoon-ipam" } }] }] }, false],
  [{ type: "multus-shim", clusterNetwork: "/host/etc/cni/net.d/29-cocoon-net.conflist" }, false],
  [{ type: "multus-shim" }, false],
  [{ type: "multus", delegates: [{ type: "calico" }] }, true],
  [{ type: "multus-shim", clusterNetwork: "/host/etc/cni/net.d/10-calico.conflist" }, true],
  [{ type: "cilium-cni" }, true],
] as const)("%j before our network takes the pods: %s", async ([plugin, takes]) => {
  await using at = await host();
  await at.run("--write");
  await writeFile(join(at.conf, "00-first.conf"), JSON.stringify({ name: "first", ...plugin }));
  expect(earlierNetwork(await listNetworks(at.conf))?.network).toBe(takes ? "first" : undefined);
});
