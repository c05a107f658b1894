// Settings that are read through open files: they follow changes, and links that are made anew.

import { readdirSync } from "node:fs";
import { beforeEach, expect, test } from "vitest";
import { openSysctls } from "#broker/linux/sysctl.ts";
import { enterFreshNamespace, run } from "#test/kit/fresh-namespace.ts";

const KEY = "net/ipv4/conf/br0/proxy_arp";
const openFiles = () => readdirSync("/proc/self/fd").length;

beforeEach(enterFreshNamespace);

test("a reading shows the present value of the link that has the name now", () => {
  using sysctls = openSysctls();
  expect(sysctls.read(KEY)).toBeUndefined();
  run("ip link add br0 type bridge");
  expect(sysctls.read(KEY)).toBe("0");
  sysctls.write(KEY, "1");
  expect(sysctls.read(KEY)).toBe("1");
  run("ip link set br0 name old");
  run("ip link add br0 type bridge");
  expect([sysctls.read(KEY), sysctls.read(KEY)]).toEqual(["0", "0"]);
  run("ip link delete br0");
  expect(sysctls.read(KEY)).toBeUndefined();
});

test("few files stay open, however many settings are read", () => {
  const before = openFiles();
  {
    using sysctls = openSysctls();
    for (const link of ["all", "default", "lo"])
      for (const name of readdirSync(`/proc/sys/net/ipv4/conf/${link}`))
        expect(sysctls.read(`net/ipv4/conf/${link}/${name}`)).toMatch(/^-?\d+$/);
    expect(openFiles() - before).toBeLessThanOrEqual(64);
  }
  expect(openFiles()).toBe(before);
});

test("the hint after a failed write has the value, and works for a link with a dot in its name", () => {
  using sysctls = openSysctls();
  const key = "net/ipv4/conf/br0.7/proxy_arp";
  const command = `sysctl -w ${key}=1`;
  expect(() => sysctls.write(key, "1")).toThrow(
    expect.objectContaining({ hint: `set it on the host: ${command}` }),
  );
  run("ip link add br0.7 type bridge");
  run(command);
  expect(sysctls.read(key)).toBe("1");
});
