// Which port gets an IPv6 link-local address.

import { expect, test } from "vitest";
import { LinkLocals } from "#broker/guards/link-locals.ts";
import { type Mac, ip } from "#core/address/address.ts";
import { bootKernel } from "#test/kit/fake-bridge.ts";
import { servicesOn } from "#test/kit/services-on.ts";

const RANDOM = ip("fe80::a:1234");

async function twoPorts() {
  const kernel = bootKernel();
  const [first, second] = [kernel.addTap("first"), kernel.addTap("second")];
  for (const port of [first, second]) kernel.setCarrier(port, true);
  const { bridge, guards } = servicesOn({}, kernel);
  await guards.start();
  const keys = new Map<string | number, string | undefined>();
  const locals = new LinkLocals(
    bridge,
    { put: (owner, [element]) => void keys.set(owner, element?.key.split(" . ")[0]) },
    kernel.calls,
  );
  return { kernel, guards, locals, first, second, portOf: (address: string) => keys.get(address) };
}

test("the first port keeps an address until its VM ends, also if another VM then has that port", async () => {
  const { kernel, locals, first, second, portOf } = await twoPorts();
  locals.claim(first, RANDOM);
  locals.claim(second, RANDOM);
  expect(portOf(RANDOM)).toBe("first");
  kernel.setCarrier(first, false);
  kernel.setCarrier(first, true);
  locals.claim(second, RANDOM);
  expect(portOf(RANDOM)).toBe("second");
});

test("a VM takes back the address that is made from its MAC", async () => {
  const { guards, locals, first, second, portOf } = await twoPorts();
  const [mac, derived] = ["52:54:00:12:34:56" as Mac, ip("fe80::5054:ff:fe12:3456")];
  locals.claim(first, derived);
  expect(portOf(derived)).toBe("first");
  guards.ports.claim(second, mac);
  guards.ports.place(second, mac);
  locals.claim(second, derived);
  locals.claim(first, derived);
  expect(portOf(derived)).toBe("second");
});

test("a port gets neither the router's address nor more than 64", async () => {
  const { locals, first, portOf } = await twoPorts();
  const addresses = Array.from({ length: 66 }, (_, index) => ip(`fe80::${index + 1}`));
  for (const address of addresses) locals.claim(first, address);
  expect(addresses.filter((address) => portOf(address))).toEqual(addresses.slice(2));
});
