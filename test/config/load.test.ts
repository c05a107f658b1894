// Settings: which source wins, what each spelling means, and errors that name their source.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fc } from "#test/kit/property.ts";
import { describe, expect, test, vi } from "vitest";
import { type ConfigInput, cloudEnvironment, loadConfig, notifyEnvironment } from "#config/load.ts";
import { CONFIG_FILE_LIMIT_BYTES } from "#config/file.ts";
import { type Setting, parseListen, variableOf } from "#config/value-kinds.ts";
import { settings } from "#config/schema.ts";
import { BrokerError } from "#core/errors.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const load = (input: ConfigInput & { file?: string }) =>
  loadConfig({ environment: {}, hostName: "node-1", readFile: () => input.file, ...input });

async function fault(input: ConfigInput & { file?: string }): Promise<BrokerError> {
  try {
    await load(input);
  } catch (thrown) {
    if (thrown instanceof BrokerError) return thrown;
    throw thrown;
  }
  throw new Error("the settings were accepted");
}

describe("precedence", () => {
  const file = "bridge: br-file\n";
  const environment = { COCOON_NET_BRIDGE: "br-env" };
  const flags = { bridge: "br-flag" };
  test.each([
    ["flag over all", { flags, environment, file }, "br-flag", "flag"],
    ["variable over file", { environment, file }, "br-env", "variable"],
    ["file over default", { file }, "br-file", "file"],
    ["default", {}, "cni0", "default"],
    [
      "an empty variable is none",
      { environment: { COCOON_NET_BRIDGE: "" }, file },
      "br-file",
      "file",
    ],
  ] as const)("%s", async (_what, input, bridge, source) => {
    const config = await load(input);
    expect([config.bridge, config.sources.bridge]).toEqual([bridge, source]);
  });

  test("an empty metrics address turns the listener off", async () => {
    expect((await load({ environment: { COCOON_NET_METRICS_ADDR: "" } })).metricsAddr).toBe("");
    expect((await load({ flags: { metricsAddr: "" } })).metricsAddr).toBe("");
    expect((await load({})).metricsAddr).toBe(":9092");
  });

  test("paths follow the state folder", async () => {
    expect(await load({ flags: { stateDir: "/srv/a" } })).toMatchObject({
      poolFile: "/srv/a/pool.json",
      ledgerPath: "/srv/a/ledger",
      spoolPath: "/srv/a/spool",
      leaseFile: "/srv/a/leases.json",
      nodeName: "node-1",
    });
    expect(
      (await load({ flags: { stateDir: "/srv/a", leaseFile: "/srv/b.json" } })).leaseFile,
    ).toBe("/srv/b.json");
  });
});

describe("spellings", () => {
  test.each([
    ["a repeated flag", { flags: { dropCidr: ["10.0.0.0/8", "192.168.0.0/16"] } }],
    ["a joined variable", { environment: { COCOON_NET_DROP_CIDR: "10.0.0.0/8, 192.168.0.0/16" } }],
    ["text with blanks", { file: "drop-cidr: 10.0.0.0/8 192.168.0.0/16" }],
    ["a list in the file", { file: "drop-cidr: [10.0.0.0/8, 192.168.0.0/16]" }],
    ["text in the file", { file: "drop-cidr: 10.0.0.0/8,192.168.0.0/16" }],
  ] as const)("%s is a list", async (_what, input) => {
    expect((await load(input)).dropCidr).toEqual(["10.0.0.0/8", "192.168.0.0/16"]);
  });

  test.each([
    ["WARN", "warn"],
    ["Warning", "warn"],
    ["trace", "debug"],
  ])("log level %s is %s", async (word, level) => {
    expect((await load({ environment: { COCOON_NET_LOG_LEVEL: word } })).logLevel).toBe(level);
  });

  test("a switch that a flag sets to false, in Go's words too, stays so against the environment", async () => {
    const environment = { COCOON_NET_SKIP_IPTABLES: "1" };
    expect((await load({ environment, flags: { skipIptables: "F" } })).skipIptables).toBe(false);
    expect((await load({ flags: { skipIptables: "t" } })).skipIptables).toBe(true);
  });

  test.each([
    [
      { file: "dhcp:\n  # leaseSeconds: 600\ndns:\n  # - 9.9.9.9\n" },
      { dhcpLeaseSeconds: 86_400, dns: ["8.8.8.8", "1.1.1.1"] },
    ],
    [{ file: "dhcp:\n  leaseSeconds: 12h" }, { dhcpLeaseSeconds: 43_200 }],
    [{ environment: { COCOON_NET_DHCP_LEASE_SECONDS: "1.1h30m" } }, { dhcpLeaseSeconds: 5_760 }],
    [
      { flags: { platform: "GKE", poolSize: "Auto", bridge: "Br0" } },
      { platform: "gke", poolSize: "auto", bridge: "Br0" },
    ],
    [
      { file: "skip-iptables: 1\ndurability: Relaxed" },
      { skipIptables: true, durability: "relaxed" },
    ],
    [
      { file: "history-days: 2w\ndhcp: {leaseSeconds: 1 Hour 30 mins}" },
      { historyDays: 14, dhcpLeaseSeconds: 5_400 },
    ],
    [
      { environment: { COCOON_NET_STATE_DIR: "/srv/a\r" }, file: "socket: |\n  /run/b.sock\n" },
      { stateDir: "/srv/a", socket: "/run/b.sock" },
    ],
    [{ flags: { guestIsolation: "Strict" } }, { guestIsolation: "strict" }],
    [{ flags: { caFile: "ca.pem" } }, { caFile: join(process.cwd(), "ca.pem") }],
  ])("%j is accepted", async (input, expected) => {
    expect(await load(input)).toMatchObject(expected);
  });

  test("a caller that asks for problems gets every unknown key, and the other settings", async () => {
    const hints: string[] = [];
    const config = await load({
      file: "soket: /a\nbridge: br7\nsubnt:",
      onProblem: ({ hint }) => hints.push(hint),
    });
    expect([config.bridge, ...hints]).toEqual([
      "br7",
      "did you mean socket?",
      "did you mean subnet?",
    ]);
  });

  test("switches and nested keys", async () => {
    const config = await load({
      file: "dhcp:\n  allowRelay: true\n  leaseSeconds: 600\nguest-isolation: yes\n",
      environment: { COCOON_NET_SKIP_IPTABLES: "1" },
    });
    expect(config).toMatchObject({
      dhcpAllowRelay: true,
      dhcpLeaseSeconds: 600,
      guestIsolation: true,
      skipIptables: true,
    });
    expect(
      (await load({ environment: { COCOON_NET_DHCP_LEASE_SECONDS: "700" } })).dhcpLeaseSeconds,
    ).toBe(700);
  });

  test.each([
    [":9092", { host: "", port: 9092 }],
    ["127.0.0.1:80", { host: "127.0.0.1", port: 80 }],
    ["[::1]:80", { host: "::1", port: 80 }],
    ["::1:80", undefined],
    ["host", undefined],
    [":70000", undefined],
  ])("listen address %s", (text, expected) => {
    expect(parseListen(text)).toEqual(expected);
  });
});

describe("errors name their source", () => {
  test.each([
    [
      "flag",
      { flags: { subnet: "10.0.0.7/24" } },
      'flag --subnet: "10.0.0.7/24" has host bits set',
    ],
    [
      "variable",
      { environment: { COCOON_NET_DURABILITY: "fast" } },
      'variable COCOON_NET_DURABILITY: "fast" is not one of sync, relaxed',
    ],
    [
      "file and key",
      { file: "bridge: a-very-long-bridge-name" },
      "key bridge in /etc/cocoon-net/config.yaml",
    ],
    ["number", { flags: { poolSize: "many" } }, 'flag --pool-size: "many"'],
    ["part of a day", { flags: { historyDays: "36h" } }, '"36h" is not a whole number'],
    ["milliseconds", { file: "dhcp.leaseSeconds: 500ms" }, '"500ms" is not a number'],
    [
      "switch",
      { environment: { COCOON_NET_GUEST_ISOLATION: "perhaps" } },
      'variable COCOON_NET_GUEST_ISOLATION: "perhaps" is not one of true, false, strict',
    ],
    [
      "list item",
      { flags: { dns: ["8.8.8.8", "one.one"] } },
      'flag --dns: "one.one" is not an IP address',
    ],
    [
      "relative path",
      { environment: { COCOON_NET_STATE_DIR: "state" } },
      'variable COCOON_NET_STATE_DIR: "state" is not an absolute path',
    ],
    ["empty list item", { file: "dns: [~]" }, "null is not a valid item"],
    ["unknown key", { file: "brigde: cni0" }, "unknown key brigde"],
    ["not a map", { file: "- bridge" }, "holds a list"],
    ["not YAML", { file: "a: [" }, "is not YAML"],
    ["an alias bomb", { file: "a: &a [x]\nb: *a" }, "is not YAML"],
  ] as const)("%s", async (_what, input, message) => {
    const error = await fault(input);
    expect(error.code).toBe("invalid-config");
    expect(error.message).toContain(message);
    expect(error.hint).not.toBe("");
  });

  test("a slip of the finger is suggested", async () => {
    expect((await fault({ file: "brigde: cni0" })).hint).toBe("did you mean bridge?");
    expect((await fault({ file: "dhcp:\n  leaseSecond: 5" })).hint).toBe(
      "did you mean dhcp.leaseSeconds?",
    );
  });

  test("a named file must exist, the default one need not", async () => {
    expect((await fault({ flags: { config: "/nowhere.yaml" } })).message).toBe(
      "config file /nowhere.yaml does not exist",
    );
    expect((await load({})).bridge).toBe("cni0");
  });

  test("a huge file is refused", async () => {
    const path = join(mkdtempSync(join(tmpdir(), "cocoon-net-config-")), "config.yaml");
    writeFileSync(path, "bridge: cni0\n".padEnd(CONFIG_FILE_LIMIT_BYTES + 1, "#"));
    await expect(loadConfig({ environment: {}, flags: { config: path } })).rejects.toThrow(
      `more than ${CONFIG_FILE_LIMIT_BYTES}`,
    );
    writeFileSync(path, "bridge: br7\n");
    expect((await loadConfig({ environment: {}, flags: { config: path } })).bridge).toBe("br7");
    rmSync(dirname(path), { recursive: true });
  });

  test("whatever the file holds, the answer is settings or a BrokerError", async () => {
    await fc.assert(
      fc.asyncProperty(fc.oneof(fc.string(), fc.json()), async (file) => {
        try {
          await load({ file });
        } catch (thrown) {
          expect(thrown).toBeInstanceOf(BrokerError);
        }
      }),
    );
  });
});

test("systemd's variables", () => {
  expect(notifyEnvironment({})).toBeUndefined();
  expect(notifyEnvironment({ NOTIFY_SOCKET: "/run/n", WATCHDOG_USEC: "30000000" })).toEqual({
    socket: "/run/n",
    watchdogMicroseconds: 30_000_000,
  });
  expect(notifyEnvironment({ NOTIFY_SOCKET: "/run/n", WATCHDOG_USEC: "soon" })).toEqual({
    socket: "/run/n",
  });
});

test("names are unique", () => {
  const all = Object.values<Setting>(settings);
  expect(new Set(all.map(variableOf)).size).toBe(all.length);
  expect(new Set(all.map(({ key }) => key)).size).toBe(all.length);
});

test("a command that a service starts has the credentials that the unit gives for the cloud", async () => {
  await using folder = await temporaryFolder();
  writeFileSync(join(folder.path, "cloud"), "\uFEFFGOOGLE_APPLICATION_CREDENTIALS=/run/key\n");
  vi.stubEnv("GOOGLE_APPLICATION_CREDENTIALS", undefined);
  vi.stubEnv("CREDENTIALS_DIRECTORY", folder.path);
  try {
    expect(cloudEnvironment()).toMatchObject({ GOOGLE_APPLICATION_CREDENTIALS: "/run/key" });
  } finally {
    vi.unstubAllEnvs();
  }
});
