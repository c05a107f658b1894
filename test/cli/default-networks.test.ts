// adopt warns of a subnet in another program's default network, and the README's example is in none.

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { planAdoption } from "#provision/adoption.ts";

const warnings = (subnet: string) =>
  planAdoption(
    {
      platform: "local",
      nodeName: "n1",
      subnet,
      bridge: "cni0",
      dns: [],
      dropCidr: [],
      dropInternalAccess: false,
      manageIptables: false,
      sources: {},
      makeDefault: false,
    },
    { defaultNic: "eth0", links: ["eth0"], addresses: [], existing: undefined },
    "2026-11-21T04:00:00.000Z",
  ).warnings.join();

test("an overlap is named with its program", () => {
  expect(warnings("10.88.100.0/24")).toContain("default network of podman");
  expect(warnings("172.17.3.0/24")).toContain("default network of Docker");
});

test("the README's subnet overlaps nothing", () => {
  const subnet = /adopt .*--subnet (\S+)/.exec(readFileSync("README.md", "utf8"))?.[1];
  expect(warnings(subnet ?? "")).toBe("");
});
