// A setting that takes an address also takes it with a prefix length, but never takes a range.

import { expect, test } from "vitest";
import { loadConfig } from "#config/load.ts";

const load = (file: string) => loadConfig({ flags: {}, environment: {}, readFile: () => file });

const SETTINGS = [
  ["gateway", "gateway: ADDRESS"],
  ["dns", "dns: [ADDRESS]"],
  ["metadataAddress", "metadata-address: [ADDRESS]"],
  ["dhcpNtp", "dhcp: {ntp: [ADDRESS]}"],
  ["dhcpBootServer", "dhcp: {bootServer: ADDRESS}"],
] as const;

test.for(SETTINGS)("%s drops the prefix length of an address", async ([name, file]) => {
  for (const typed of ["10.0.0.2/24", "10.0.0.2/32"]) {
    const config = await load(file.replace("ADDRESS", typed));
    expect([config[name]].flat()).toEqual(["10.0.0.2"]);
  }
});

test.for(SETTINGS)("%s refuses a range", async ([, file]) => {
  await expect(load(file.replace("ADDRESS", "10.0.0.0/24"))).rejects.toThrow(
    '"10.0.0.0/24" is not an IP',
  );
});
