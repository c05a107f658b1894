// Installation from a build, upgrade and removal, on a host with default paths.

import { readFile, writeFile } from "node:fs/promises";
import { resolve } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { namespaces } from "#test/kit/namespaces.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { serviceHost } from "./service-host.ts";

const ROOT = resolve(import.meta.dirname, "../..");
const PRERM = `sh ${ROOT}/packaging/prerm`;
const COMMAND = "/usr/lib/cocoon-net/cocoon-net";
const ELSEWHERE = "'/opt/else where'";
const UNITS = "/etc/systemd/system";
const NETWORKS = "/etc/cni/net.d";

async function installedHost() {
  const undo = new AsyncDisposableStack();
  onTestFinished(() => undo.disposeAsync());
  const folder = undo.use(await temporaryFolder());
  const host = undo.use(await serviceHost(undo.use(await namespaces("node")).node, folder.path));
  const sh = (script: string) => host.exec(["sh", "-ec", `exec 2>&1; ${script}`]);
  return {
    sh,
    read: (path: string) => readFile(host.path(path), "utf8"),
    list: async (pattern: string) =>
      (await sh(`ls -d ${pattern} 2>/dev/null || true`)).split("\n").filter(Boolean),
    addNetwork: (file: string, name: string, type?: string) =>
      writeFile(
        host.path(`${NETWORKS}/${file}.conflist`),
        JSON.stringify({ name, plugins: [{ type: "bridge", ipam: { type } }] }),
      ),
  };
}

test("removal leaves changed files, the state and a working runtime; install restores the networks", async () => {
  const { sh, list, addNetwork } = await installedHost();
  await sh(
    `${COMMAND} install --cni-bin-dir ${ELSEWHERE} --bin-dir ${ELSEWHERE} --unit-dir ${ELSEWHERE}`,
  );
  await sh("cocoon-net adopt --platform local --subnet 10.88.100.0/24 --make-default");
  await addNetwork("10-own", "own", "cocoon-ipam");
  await addNetwork("29-cocoon-net", "cocoon-net", "cocoon-ipam");
  await addNetwork("30-cocoon-dhcp", "cocoon-dhcp");
  await addNetwork("90-other", "other", "host-local");
  await sh("echo theirs >/opt/cni/bin/cocoon-ipam");
  const files = `/opt/cni/bin/cocoon-* /usr/lib/cni/cocoon-* /usr/local/bin/cocoon-net ${UNITS}/cocoon-* ${ELSEWHERE}/* /usr/local/share/man/man8/cocoon-* /usr/lib/cocoon-net/installed`;
  await sh(`${PRERM} upgrade; cocoon-net uninstall --dry-run`);
  expect(await list(files)).toHaveLength(9);

  const said = await sh(`echo 'log-level: [' >/etc/cocoon-net/config.yaml; ${PRERM} remove`);
  expect(said).toMatch(/state in \/var\/lib\/cocoon\/net .* remain.*New containers use 90-other/s);
  expect(await list(files)).toEqual(["/opt/cni/bin/cocoon-ipam"]);
  expect(await list(`${NETWORKS}/*.conflist`)).toEqual([`${NETWORKS}/90-other.conflist`]);
  await sh(`${PRERM} remove; rm /etc/cocoon-net/config.yaml; ${COMMAND} install`);
  expect(await list(`${NETWORKS}/*.conflist`)).toHaveLength(4);
});

test("removal leaves unit and networks to the version that has replaced the command", async () => {
  const { sh, list, addNetwork } = await installedHost();
  await addNetwork("30-cocoon-dhcp", "cocoon-dhcp");
  await sh(`ln -sf /bin/true /usr/local/bin/cocoon-net; ${PRERM} remove`);
  expect(
    await list(`${NETWORKS}/30-*.conflist ${UNITS}/cocoon-* /usr/local/bin/cocoon-net`),
  ).toHaveLength(3);
});

test("a build is copied and works without its source; an upgrade updates both units and prunes old builds", async () => {
  const { sh, list, read } = await installedHost();
  const install = "install --bin-dir /opt/net/bin";
  await sh(`umask 0; ${ROOT}/dist/cocoon-net ${install} --serve`);
  expect(await sh("find /opt/net ! -type l -perm /022")).toBe("");
  const [first] = await list("/opt/net/lib/cocoon-net/*/");
  await sh(`cp -a ${first} /opt/next; mkdir /opt/net/lib/cocoon-net/0123456789abcdef
    echo '# next' >>/opt/next/cocoon-net-serve.service
    /opt/next/cocoon-net ${install}; rm -r /opt/next`);
  const builds = await list("/opt/net/lib/cocoon-net/*/");
  expect(builds).toHaveLength(2);
  expect(builds).toContain(first);
  expect(await read(`${UNITS}/cocoon-net.service`)).not.toContain("/usr/local/bin");
  expect(await read(`${UNITS}/cocoon-net-serve.service`)).toMatch(
    /^ExecStart=\/opt\/net\/bin\/cocoon-net serve$.*# next/ms,
  );
  await sh(`mount -t tmpfs gone ${ROOT}; mount -t tmpfs gone /usr/lib/cocoon-net
    /opt/net/bin/cocoon-net adopt --platform local --subnet 10.88.100.0/24
    /opt/net/bin/cocoon-net uninstall`);
  expect(await sh("find /opt/net ! -type d")).toBe("");
});

test("install from a read-only medium adapts the unit to the configured paths", async () => {
  const { sh, read } = await installedHost();
  const unit = `${UNITS}/cocoon-net.service`;
  expect(await read(unit)).toBe(await read("/usr/lib/cocoon-net/cocoon-net.service"));
  await sh(`mount -o remount,ro,bind /usr/lib/cocoon-net
    printf 'state-dir: /opt/state\ncni-conf-dir: /opt/k3s/net.d\n' >/etc/cocoon-net/config.yaml
    ${COMMAND} install --bin-dir '/opt/100% bin'`);
  expect(await sh(`systemd-analyze verify --man=no ${unit}`)).toBe("");
  expect((await read(unit)).match(/^(Assert|ReadWrite|ExecStart).*/gm)).toEqual([
    "AssertPathExists=/opt/state/pool.json",
    "ExecStartPre=+/bin/mkdir -p -m 0755 /opt/k3s /opt/k3s/net.d",
    'ExecStart="/opt/100%% bin/cocoon-net" daemon',
    "ReadWritePaths=-/opt/state",
    "ReadWritePaths=/run -/opt/k3s/net.d",
  ]);
  await expect(sh(`${COMMAND} install --bin-dir '/opt/a\nb'`)).rejects.toThrow(
    "cannot use the path",
  );
});
