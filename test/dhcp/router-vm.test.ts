// A VM that is the router of a route does not get that route.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { prefixOf } from "#core/address/prefix.ts";
import { client } from "#test/kit/client-packet.ts";
import { optionOf, startEngine } from "./engine.ts";

test("a firewall VM keeps the gateway, and the other VMs get the firewall", async () => {
  const routes = [{ destination: prefixOf(ip("0.0.0.0"), 0), router: ip("10.9.0.5") }];
  await using engine = await startEngine({ settings: { routes } });
  const firewall = await engine.ask({ mac: client(1), requested: "10.9.0.5", parameters: [121] });
  expect([3, 121].map((code) => optionOf(firewall, code))).toEqual(["0a090001", "absent"]);
  const other = await engine.ask({ mac: client(2), parameters: [121] });
  expect([3, 121].map((code) => optionOf(other, code))).toEqual(["0a090005", "000a090005"]);
});
