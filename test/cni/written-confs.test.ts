// Confs written for other plugins or by hand: every key is honoured or reported.

import { expect, test } from "vitest";
import { parseNetconf } from "#broker/cni/netconf.ts";
import { addressesOf, brokerFixture, callBody, errorOf, successOf } from "./broker-fixture.ts";

const add = (conf: object | string) => brokerFixture().cni.handle(callBody("ADD", conf));

test("keys are read in any letter case, at every depth", async () => {
  const conf = JSON.stringify({
    cniVersion: "1.1.0",
    name: "mynet",
    ipam: {
      subnet: "10.1.2.0/24",
      rangeStart: "10.1.2.50",
      ranges: [[{ subnet: "10.1.3.0/24", gateway: "10.1.3.9" }]],
      routes: [{ dst: "10.7.0.0/16", gw: "10.1.2.9" }],
    },
    args: { cni: { ips: ["10.1.3.77"] } },
    runtimeConfig: { dns: { servers: ["192.0.2.53"] } },
  });
  const expected = await add(conf);
  expect(addressesOf(expected)).toEqual(["10.1.2.50", "10.1.3.77"]);
  expect(await add(conf.toLowerCase())).toEqual(expected);
  expect(await add(conf.replaceAll(/"\w+":/g, (key) => key.toUpperCase()))).toEqual(expected);
});

test.each(["range", "range_start", "range_end", "ipRanges"])(
  "whereabouts' %s is refused by name",
  async (key) => {
    expect(errorOf(await add({ ipam: { [key]: "10.1.5.0/24" } }))).toMatchObject({
      code: 7,
      msg: expect.stringContaining(`ipam.${key} `),
    });
  },
);

test.each([
  [{ stiky: true }, 'unknown key "stiky" in ipam is ignored'],
  [
    { routes: [{ dst: "10.7.0.0/16", via: "10.88.0.9" }] },
    'unknown key "via" in ipam.routes is ignored',
  ],
  [{ rangeStart: "10.88.0.50" }, "ipam.rangeStart is ignored: it needs ipam.subnet"],
  [{ spool: "spool" }, "ipam.spool is ignored: it is not an absolute path"],
])("%j gives a warning", async (ipam, warning) => {
  expect(await add({ ipam })).toMatchObject({
    exitCode: 0,
    stderr: `cocoon-ipam: warning: ${warning}\n`,
  });
});

test.each([
  ["False", false],
  [0, false],
  ["yes", true],
  [1, true],
])("every switch reads %j as %j", (written, meant) => {
  const ipam = (value: unknown) => ({ sticky: value, strict: value, statusOnExhaustion: value });
  expect(parseNetconf({ ipam: ipam(written) })).toEqual({ ipam: ipam(meant) });
});

test("strict accepts the plugin's retry of a call, and refuses a second call", async () => {
  const { cni, world } = brokerFixture();
  const conf = { ipam: { strict: true } };
  const body = callBody("ADD", conf);
  const first = successOf(await cni.handle(body));
  world.serving = false;
  expect(await cni.handle(body)).toMatchObject({ exitCode: 1, restarting: true });
  world.serving = true;
  expect(successOf(await cni.handle(body))).toEqual(first);
  expect(errorOf(await cni.handle(callBody("ADD", conf))).code).toBe(101);
});
