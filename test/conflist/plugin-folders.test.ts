// Where plugins are looked for: what containerd and CRI-O are configured to do, in every form that their configurations have had.

import { mkdir, readFile, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { BROKER_UNIT, adaptUnit } from "#cli/install/units.ts";
import { loadConfig } from "#config/load.ts";
import { containerConfFolder, findPlugin, pluginFolders } from "#conflist/plugin-folders.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const DEBIAN = `version = 2
[plugins]
  [plugins."io.containerd.grpc.v1.cri"]
    [plugins."io.containerd.grpc.v1.cri".cni]
      bin_dir = "/usr/lib/cni"
      conf_dir = "/etc/cni/net.d"
  [plugins."io.containerd.internal.v1.opt"]
    path = "/var/lib/containerd/opt"
`;
const USUAL = ["/opt/cni/bin", "/usr/lib/cni"];

test.each<[string, Record<string, string>, readonly string[]]>([
  ["nothing is configured", {}, USUAL],
  ["Debian's containerd", { "etc/containerd/config.toml": DEBIAN }, ["/usr/lib/cni"]],
  [
    "containerd of the first form",
    { "etc/containerd/config.toml": '[plugins.cri.cni]\nbin_dir = "/home/kubernetes/bin"' },
    ["/home/kubernetes/bin"],
  ],
  [
    "containerd 2, which has several and an empty older key",
    {
      "etc/containerd/config.toml":
        "version = 3\n[plugins.'io.containerd.cri.v1.runtime'.cni]\nbin_dir = ''\nbin_dirs = ['/srv/cni', '/opt/cni/bin']",
    },
    ["/srv/cni", "/opt/cni/bin"],
  ],
  [
    "a containerd that names another kind of plugin only",
    { "etc/containerd/config.toml": 'plugin_dir = "/srv/containerd"\ndisabled_plugins = ["cri"]' },
    USUAL,
  ],
  [
    "containerd 2's image verifier, which has a bin_dir too",
    {
      "etc/containerd/config.toml": `${DEBIAN}[plugins.'io.containerd.image-verifier.v1.bindir']\nbin_dir = '/opt/containerd/image-verifier/bin'`,
    },
    ["/usr/lib/cni"],
  ],
  [
    "a later file wins",
    {
      "etc/containerd/config.toml": DEBIAN,
      "etc/containerd/conf.d/10-cni.toml": '[plugins.cri.cni]\nbin_dir = "/srv/cni"',
      "etc/containerd/conf.d/20-log.toml": '[debug]\nlevel = "info"',
    },
    ["/srv/cni"],
  ],
  [
    "CRI-O beside containerd, with the same folder in other letters",
    {
      "etc/containerd/config.toml": DEBIAN,
      "etc/crio/crio.conf": '[crio.network]\n# plugin_dirs = ["/none"]',
      "etc/crio/crio.conf.d/10-crio.conf":
        '[crio.network]\nplugin_dirs = [\n  "/opt/cni/bin/",\n  "/usr/lib/cni/",\n]',
    },
    ["/usr/lib/cni", "/opt/cni/bin"],
  ],
  [
    "imports: relative, absolute, by pattern and in a cycle",
    {
      "etc/containerd/config.toml": `imports = ["more.toml", "absent.toml"]\n${DEBIAN}`,
      "etc/containerd/more.toml": 'imports = ["/srv/*.toml", "config.toml"]',
      "srv/cni.toml": '[plugins.cri.cni]\nbin_dir = "/srv/cni"',
    },
    ["/srv/cni"],
  ],
  [
    "RKE2 with its defaults, beside Debian's containerd",
    {
      "etc/containerd/config.toml": DEBIAN,
      "var/lib/rancher/rke2/agent/etc/containerd/config.toml": "version = 2",
    },
    USUAL,
  ],
])("%s", async (_, files, folders) => {
  await using root = await temporaryFolder();
  await write(root.path, files);
  expect(await pluginFolders(undefined, root.path)).toEqual(folders);
  expect(await pluginFolders("/asked/for", root.path)).toEqual(["/asked/for"]);
});

test("k3s has its own folders, and --cni-conf-dir overrides them", async () => {
  await using root = await temporaryFolder();
  const [bin, conf] = ["/var/lib/rancher/k3s/data/cni", "/var/lib/rancher/k3s/agent/etc/cni/net.d"];
  await write(root.path, {
    "etc/containerd/config.toml": DEBIAN,
    "var/lib/rancher/k3s/agent/etc/containerd/config.toml": `[plugins.cri.cni]\nbin_dir = "${bin}"\nconf_dir = "${conf}"`,
  });
  expect(await pluginFolders(undefined, root.path)).toEqual([bin, "/usr/lib/cni"]);
  const folder = (source: string) =>
    containerConfFolder(
      { cniConfDir: "/etc/cni/net.d", sources: { cniConfDir: source } },
      root.path,
    );
  expect([await folder("default"), await folder("flag")]).toEqual([conf, "/etc/cni/net.d"]);
});

test("the broker's unit may write the runtime's folder", async () => {
  const shipped = await readFile(
    new URL("../../packaging/cocoon-net.service", import.meta.url),
    "utf8",
  );
  const config = await loadConfig({ environment: {}, readFile: () => undefined });
  const paths = { ...config, command: "/usr/local/bin/cocoon-net", program: "/usr/lib/cocoon-net" };
  const unit = (runtimeConfDir: string) =>
    adaptUnit(BROKER_UNIT, shipped, { ...paths, runtimeConfDir });
  expect(unit("/etc/cni/net.d")).toBe(shipped);
  expect(unit("/srv/net.d")).toContain("\nReadWritePaths=-/srv/net.d\n");
});

test("a configuration that cannot be read is named, with the way around it", async () => {
  await using root = await temporaryFolder();
  await write(root.path, { "etc/containerd/config.toml": "[plugins" });
  await expect(pluginFolders(undefined, root.path)).rejects.toMatchObject({
    message: expect.stringContaining(join(root.path, "etc/containerd/config.toml")),
    hint: expect.stringContaining("--cni-bin-dir"),
  });
});

test("the first folder that has a plugin counts; what is missing is told with its own remedy", async () => {
  await using place = await temporaryFolder();
  const [first, second] = [join(place.path, "first"), join(place.path, "second")];
  await write(place.path, { "second/tuned": "" });
  expect(await findPlugin("tuned", [first, second])).toBe(join(second, "tuned"));
  await symlink(second, first);
  expect(await findPlugin("tuned", [first, second])).toBe(join(first, "tuned"));

  const missing = (plugin: string) => findPlugin(plugin, [second]);
  await expect(missing("cocoon-ipam")).rejects.toMatchObject({
    message: `cocoon-ipam is not in ${second}`,
    hint: "put it there with cocoon-net install",
  });
  // Debian's package is installed, where this runtime does not look.
  await expect(missing("bridge")).rejects.toMatchObject({
    hint: expect.stringContaining(`ln -s /usr/lib/cni/bridge ${second}/`),
  });
  await expect(missing("unheard-of")).rejects.toMatchObject({
    hint: expect.stringContaining("install the package containernetworking-plugins"),
  });
});

async function write(folder: string, files: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(folder, name)), { recursive: true });
    await writeFile(join(folder, name), text);
  }
}
