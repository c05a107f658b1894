// Every setting takes effect, or is reported with the command that applies it.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pino } from "pino";
import { expect, test } from "vitest";
import { createServed } from "#broker/setup/served.ts";
import { Health } from "#broker/telemetry/health.ts";
import { overriddenFlags } from "#cli/overridden-flags.ts";
import { allSettings, idleSettings, settingsInForce, valueInWords } from "#config/in-force.ts";
import { loadConfig } from "#config/load.ts";
import { variableOf } from "#config/value-kinds.ts";
import { webListenerOf } from "#config/web-settings.ts";
import { ip } from "#core/address/address.ts";
import { type PoolFile, blankPool, writePoolFile } from "#state/pool-file.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const pool: PoolFile = {
  ...blankPool,
  platform: "local",
  nodeName: "one",
  subnet: "10.88.0.0/24",
  gateway: ip("10.88.0.1"),
  primaryNIC: "eth0",
  ips: undefined,
  dnsServers: ["8.8.8.8"],
  dropInternalAccess: false,
  dropCIDRs: ["192.0.2.0/24"],
  updatedAt: "2026-01-01T00:00:00Z",
  manageIptables: false,
};
/** They steer one run of a command and describe nothing that lasts. */
const OF_ONE_RUN = [
  "security-group",
  "authorize-vpc-ingress",
  "include-untagged",
  "volcengine-project",
  "ca-file",
];
const SAMPLES = [
  "fd00:77::/64",
  "true",
  "false",
  "222",
  "10.9.0.0/24",
  "10.9.0.9",
  ":9",
  "/x",
  "x",
  "etcd://x:1",
  "https://x",
  "150=ip:10.9.0.9",
  "nat",
  "public",
  '{"build": {"out": ["dns"]}}',
];
const load = (environment: Record<string, string>) =>
  loadConfig({ environment, readFile: () => undefined, hostName: "one" });

const ofNode = allSettings.filter(
  ([, { usedBy, key }]) =>
    ["daemon", "init", "adopt", "teardown"].some((one) => usedBy.some((user) => user === one)) &&
    !OF_ONE_RUN.includes(key),
);

test.each(ofNode)("a reload applies or reports %s", async (name, setting) => {
  await using folder = await temporaryFolder();
  await writePoolFile(join(folder.path, "pool.json"), pool);
  const base = { COCOON_NET_STATE_DIR: folder.path };
  const config = await load(base);
  const health = new Health();
  const served = createServed({
    config,
    recorded: pool,
    health,
    log: pino({}, { write: () => undefined }),
  });
  const inForce = () => served.settings().find(({ key }) => key === setting.key)?.value;
  const before = inForce();
  for (const sample of [...(setting.schema._zod.values ?? []), ...SAMPLES]) {
    const environment = { ...base, [variableOf(setting)]: String(sample) };
    const wanted = await load(environment).catch(() => undefined);
    const value = valueInWords(wanted?.[name]);
    if (wanted === undefined || sample === undefined || value === before) continue;
    await served.reload(async () => wanted);
    const differs = ["dns", "dropCidr", "dropInternalAccess"].includes(name)
      ? [expect.stringContaining("differs from pool.json")]
      : [];
    if (inForce() === value) expect(health.warnings()).toEqual(differs);
    else expect(health.warnings().join("\n")).toMatch(/(systemctl|cocoon-net) \w+/);
    await served.reload(async () => config);
    expect([inForce(), health.warnings()]).toEqual([before, []]);
    return;
  }
  expect.fail("add a valid value to SAMPLES");
});

test("dns and the drop rules override pool.json while they are set", async () => {
  const config = await load({ COCOON_NET_DNS: "10.0.0.53", COCOON_NET_DROP_INTERNAL_ACCESS: "1" });
  const log = pino({}, { write: () => undefined });
  expect(createServed({ config, recorded: pool, health: new Health(), log }).recorded).toEqual({
    ...pool,
    dnsServers: ["10.0.0.53"],
    dropInternalAccess: true,
  });
});

test("settings that agree with pool.json are not reported, and no password is shown", async () => {
  const config = await load({
    COCOON_NET_SUBNET: "10.88.0.0/24",
    COCOON_NET_POOL_SIZE: "300",
    COCOON_NET_MAKE_DEFAULT: "false",
    COCOON_NET_RECLAIMER: "true",
    COCOON_NET_STORE: "redis://:hunter2@h:1?password=hunter2",
  });
  expect(idleSettings(config, pool)).toEqual([]);
  expect(JSON.stringify(settingsInForce(config, pool))).not.toContain("hunter2");
});

test.each([
  ["boot-gate", "true", "local", "needs kubernetes"],
  ["warm-addresses", "20", "local", "--pool-size auto"],
  ["movable", "true", "local", "remove movable"],
  ["follow", "true", "volcengine", "does not support"],
  ["security-group", "[sg-1]", "gke", "does not support"],
  ["make-default", "true", "local", "vms-only"],
] as const)("%s: %s is reported on %s", async (key, value, platform, words) => {
  const readFile = () => `store: etcd://h:1\nvms-only: true\n${key}: ${value}\n`;
  const idle = idleSettings(await loadConfig({ environment: {}, readFile }), { ...pool, platform });
  expect(idle).toMatchObject([{ key }]);
  expect(JSON.stringify(idle)).toContain(words);
  expect(JSON.stringify(idle)).not.toContain("teardown");
});

test("a node port is read with its protocol on either side", async () => {
  const { allowNodePort } = await load({ COCOON_NET_ALLOW_NODE_PORT: "TCP:80,53/udp,udp:5-9" });
  expect(allowNodePort).toEqual(["tcp/80", "udp/53", "udp/5-9"]);
});

test("numbers in the file are read as they are written where a setting takes text", async () => {
  const readFile = () => "node-name: 0123\nweb-addr: 8080\nsecurity-group: [1.10]\n";
  const config = await loadConfig({ environment: {}, readFile });
  expect(config).toMatchObject({ nodeName: "0123", securityGroup: ["1.10"] });
  expect(webListenerOf(config)).toMatchObject({ host: "127.0.0.1", port: 8080 });
});

test("a flag of adopt that the config file overrides in the broker is reported", async () => {
  await using folder = await temporaryFolder();
  const config = join(folder.path, "config.yaml");
  await writeFile(config, "dns: [10.0.0.53]\n");
  const warning = async (dns: string) =>
    overriddenFlags(await loadConfig({ flags: { config, dns } }));
  expect(await warning("10.0.0.2")).toContain("uses dns: 10.0.0.53");
  expect(await warning("10.0.0.53")).toBe("");
});
