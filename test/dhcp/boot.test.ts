// Each kind of firmware gets its own boot file.

import { expect, test } from "vitest";
import type { DhcpSettings } from "#broker/dhcp/settings.ts";
import { letters } from "#test/kit/client-packet.ts";
import { optionOf, startEngine } from "./engine.ts";

const clients = {
  bios: { 60: letters("PXEClient:Arch:00000"), 93: [0, 0] },
  uefi: { 60: letters("PXEClient:Arch:00007"), 93: [0, 7, 0, 9] },
  arm: { 60: letters("PXEClient:Arch:00011"), 93: [0, 11] },
  http: { 60: letters("HTTPClient:Arch:00016"), 93: [0, 16] },
  ipxe: { 93: [0, 0], 77: letters("iPXE") },
  renamedIpxe: { 93: [0, 7], 77: letters("lab"), 175: [1, 1, 1] },
  linux: {},
  damaged: { 93: [0], 60: [], 77: [] },
};

/** The file of each client, followed by the reply's vendor class. */
async function filesWith(settings: Partial<DhcpSettings>) {
  await using engine = await startEngine({ settings });
  const files: Record<string, string> = {};
  for (const [name, more] of Object.entries(clients)) {
    engine.pass(10);
    const sent = await engine.ask({ more, parameters: [60, 67] });
    const option = (code: number) => Buffer.from(optionOf(sent, code), "hex").toString();
    const header = Buffer.from(sent[0]?.bytes.slice(108, 236) ?? []).toString();
    expect(header.replaceAll("\0", "")).toBe(option(67));
    files[name] = optionOf(sent, 60) === "absent" ? option(67) : `${option(67)} ${option(60)}`;
  }
  return files;
}

test("the client's kind chooses the file", async () => {
  const bootFiles = { bios: "b", uefi: "u", uefiHttp: "http://h/u", ipxe: "i" };
  expect(await filesWith({ bootFile: "any", bootFiles })).toEqual({
    bios: "b",
    uefi: "u",
    arm: "u",
    http: "http://h/u HTTPClient",
    ipxe: "i",
    renamedIpxe: "i",
    linux: "any",
    damaged: "any",
  });
});

test("iPXE falls back to its firmware's file, and HTTP boot to the first URL", async () => {
  expect(await filesWith({ bootFile: "http://h/any", bootFiles: { uefi: "u" } })).toMatchObject({
    bios: "http://h/any",
    http: "http://h/any HTTPClient",
    ipxe: "http://h/any",
    renamedIpxe: "u",
  });
  expect(await filesWith({ bootFile: "any" })).toMatchObject({ http: "any" });
});

test("the operator's vendor class goes to every client but one that boots by HTTP", async () => {
  const extraOptions = [{ code: 60, value: Uint8Array.from(letters("Example")) }];
  expect(await filesWith({ bootFile: "http://h/a", extraOptions })).toMatchObject({
    uefi: "http://h/a Example",
    http: "http://h/a HTTPClient",
  });
});
