// An item of a YAML or JSON list stays whole, and an error quotes the wrong item.

import { expect, test } from "vitest";
import { loadConfig } from "#config/load.ts";

const load = (file: string, environment = {}, flags = {}) =>
  loadConfig({ flags, environment, readFile: () => file });
const TEXTS = ["17=text:10.0.0.7:/srv/root,vers=3", "60=text:Example Vendor", "252=text:\n"];

test("text with commas and blanks is one item", async () => {
  expect((await load(`dhcp:\n  options: ${JSON.stringify(TEXTS)}`)).dhcpOptions).toEqual(TEXTS);
  const environment = { COCOON_NET_DHCP_OPTIONS: JSON.stringify(TEXTS.slice(0, 2)) };
  expect((await load("", environment)).dhcpOptions).toEqual(TEXTS.slice(0, 2));
});

test("an item that joins valid values still gives several", async () => {
  const config = await load('drop-cidr: ["10.0.0.0/8, 192.168.0.0/16", " 172.16.0.0/12", ""]');
  expect(config.dropCidr).toEqual(["10.0.0.0/8", "192.168.0.0/16", "172.16.0.0/12"]);
});

test.for([
  ['dhcp: {routes: ["10.30.0.0/16 via 10.88.0.5"]}', {}, '"10.30.0.0/16 via 10.88.0.5" is not'],
  ['dns: ["9.9.9.9,1.1.1.1", nine]', {}, '"nine" is not'],
  ["", { dns: ["9.9.9.9,nine"] }, '"nine" is not'],
  ["dhcp: {bootFiles: {uefiHttp: a.efi}}", {}, '"a.efi" is not an http://'],
] as const)("the error for %s %j quotes the item", async ([file, flags, message]) => {
  await expect(load(file, {}, flags)).rejects.toThrow(message);
});
