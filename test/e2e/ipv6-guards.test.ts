// Which IPv6 frames of VMs and pods pass the guards, on a node with an IPv6 prefix.

import { rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { type Mac, ip } from "#core/address/address.ts";
import { prefixOf } from "#core/address/prefix.ts";
import { twinOf } from "#core/address/twin.ts";
import { client } from "#test/kit/client-packet.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { GATEWAY, type ServingNode, poolFile, startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { openStation } from "./ethernet.ts";
import {
  advertisement,
  authenticated,
  cut,
  destinationOptions,
  echo,
  firstFragment,
  hopByHop,
  ipv6,
  laterFragment,
  passing,
  redirect,
  routerAdvertisement,
  solicitation,
  tagged,
  udpTo,
} from "./ipv6-frames.ts";
import { addPod } from "./runtime.ts";
import { inSet, reported, run } from "./vm-frames.ts";

const [A, B, C] = [client(1), client(2), client(3)];
const PREFIX = "fd00:94::/64";
const twin = (address: string): string => twinOf(prefixOf(ip("fd00:94::"), 64), ip(address));
const pool = { ...poolFile(), ipv6Prefix: PREFIX };
const [LOCAL_A, LOCAL_B] = ["fe80::a:1234", "fe80::b:1234"];

/** The VM gets its lease, and tests its link-local address for duplicates. */
async function boot(node: ServingNode, mac: Mac, local: string) {
  const tap = node.vms.plug(mac);
  const address = await node.vms.boot(mac);
  tap.send(ipv6(mac, "::", solicitation(local)));
  await inSet(node, "locals", `"${tap.name}" . ${local}`);
  return { tap, address, own: twin(address) };
}

/** All that only a router may send, in the open and hidden. */
function routerFrames(mac: Mac, local: string): Record<string, Buffer> {
  const messages = { advertisement: routerAdvertisement, redirect, DHCPv6: udpTo(546) };
  return Object.fromEntries(
    Object.entries(messages).flatMap(([name, message]) => {
      const frame = (payload = message) => ipv6(mac, local, payload);
      return Object.entries({
        plain: frame(),
        "with options": frame(hopByHop(destinationOptions(message))),
        fragmented: frame(firstFragment(message)),
        "in a later fragment": frame(firstFragment(cut(destinationOptions(message)))),
        tagged: tagged(frame()),
        "in a VLAN": tagged(frame(), 7),
        "tagged twice": tagged(tagged(frame())),
      }).map(([way, bytes]) => [`${name} ${way}`, bytes]);
    }),
  );
}

test("a VM sends only from its twin and its link-local addresses, and advertises no others", async () => {
  await using node = await startNode({ pool });
  const [a, b] = [await boot(node, A, LOCAL_A), await boot(node, B, LOCAL_B)];
  const allowed = {
    twin: ipv6(A, a.own, udpTo(9)),
    ping: ipv6(A, a.own, echo),
    "link-local": ipv6(A, LOCAL_A, udpTo(9)),
    "new link-local": ipv6(A, "fe80::a:2", udpTo(9)),
    "first fragment": ipv6(A, a.own, firstFragment(udpTo(9))),
    "later fragment": ipv6(A, a.own, laterFragment(udpTo(9))),
    "large ping": ipv6(A, a.own, firstFragment(echo), 64),
    options: ipv6(A, LOCAL_A, hopByHop(echo), 1),
    "duplicate test": ipv6(A, "::", solicitation(a.own)),
    "asks for the router": ipv6(A, LOCAL_A, solicitation("fe80::1", A)),
    "advertises its twin": ipv6(A, LOCAL_A, advertisement(a.own, A)),
    "advertises its link-local": ipv6(A, LOCAL_A, advertisement(LOCAL_A)),
  };
  const foreign = [b.own, LOCAL_B, "fe80::1", twin(GATEWAY), twin("10.94.0.200"), "2001:db8::1"];
  for (const address of foreign) {
    const claim = advertisement(address, A);
    const frames = {
      source: ipv6(A, address, udpTo(9)),
      solicitation: ipv6(A, address, solicitation("fe80::1", A)),
      advertisement: ipv6(A, a.own, claim),
      "from link-local": ipv6(A, LOCAL_A, claim),
      "with options": ipv6(A, a.own, destinationOptions(claim)),
      authenticated: ipv6(A, a.own, authenticated(claim)),
      fragmented: ipv6(A, a.own, firstFragment(claim)),
      "later fragment": ipv6(A, a.own, laterFragment(claim)),
      tagged: tagged(ipv6(A, a.own, claim)),
    };
    expect(await passing(node, a.tap, frames), address).toEqual([]);
  }
  const forged = {
    "another MAC": ipv6(B, a.own, udpTo(9)),
    "no source": ipv6(A, "::", udpTo(9)),
    "advertises another MAC": ipv6(A, a.own, advertisement(a.own, B)),
    "advertises a second MAC": ipv6(A, a.own, advertisement(a.own, A, B)),
    "asks with another MAC": ipv6(A, a.own, solicitation("fe80::1", B)),
  };
  expect(await passing(node, a.tap, { ...allowed, ...forged })).toEqual(Object.keys(allowed));
  expect(await passing(node, a.tap, routerFrames(A, LOCAL_A))).toEqual([]);

  // Each port has a budget of reports, which the frames above have used.
  b.tap.send(ipv6(B, "2001:db8::1", udpTo(9)));
  await reported(node, `${B} sends from 2001:db8::1, which is not the twin`);
  b.tap.send(ipv6(B, twin("10.94.0.200"), udpTo(9)));
  await reported(
    node,
    `${B} sends from fd00:94::a5e:c8, the twin of 10.94.0.200, which is not leased`,
  );

  await using net = await namespaces("pod");
  await addPod(node, { id: "pod", namespace: net.pod });
  const mac = (await net.pod.exec(["cat", "/sys/class/net/eth0/address"])).trim() as Mac;
  await using pod = await openStation(net.pod, "eth0");
  const claims = foreign.flatMap((address) => [
    [`from ${address}`, ipv6(mac, address, udpTo(9))],
    [`advertises ${address}`, ipv6(mac, "fe80::c", advertisement(address))],
  ]);
  expect(await passing(node, pod, Object.fromEntries(claims))).toEqual(
    claims.slice(-4).map(([name]) => name),
  );
  expect(await passing(node, pod, routerFrames(mac, "fe80::c"))).toEqual([]);

  // A saved ruleset loads, and a restart keeps the link-local addresses with their ports.
  const saved = join(node.folder, "ruleset");
  await run(node, "nft delete table bridge probe");
  await node.broker.stop();
  await writeFile(saved, `flush ruleset\n${await run(node, "nft list ruleset")}`);
  await run(node, `nft -f ${saved}`);
  await node.broker.start();
  const stolen = { stolen: ipv6(A, LOCAL_B, udpTo(9)) };
  expect(await passing(node, a.tap, { ...allowed, ...stolen })).toEqual(Object.keys(allowed));
  node.vms.unplug(B);
  await boot(node, C, LOCAL_B);
});

test("the guards follow the prefix of a running node, and a lease's twin ends with the lease", async () => {
  await using node = await startNode();
  const tap = node.vms.plug(A);
  const address = await node.vms.boot(A);
  const low = Number(address.split(".")[3]).toString(16);
  const frames = {
    short: ipv6(A, twin(address), udpTo(9)),
    long: ipv6(A, `fd00:95::${low}`, udpTo(9)),
    advertisement: ipv6(A, LOCAL_A, routerAdvertisement),
  };
  const passes = (names: string[]) =>
    waitFor(async () => (await passing(node, tap, frames)).join() === names.join(), {
      what: `only [${names.join()}] to pass`,
    });
  const setPrefix = async (ipv6Prefix: string | undefined): Promise<void> => {
    const file = join(node.paths.state, "pool.json");
    await writeFile(`${file}.new`, JSON.stringify({ ...pool, ipv6Prefix }));
    await rename(`${file}.new`, file);
    process.kill(node.broker.pid(), "SIGHUP");
  };
  await passes(Object.keys(frames));
  await setPrefix(PREFIX);
  await passes(["short"]);
  await setPrefix(undefined);
  // The broker refuses packets from the old prefix.
  await passes(["long", "advertisement"]);
  expect(await run(node, "nft list ruleset")).not.toContain("ipv6_addr");
  await setPrefix("fd00:95::/112");
  await passes(["long"]);
  await node.vms.send({ type: "release", mac: A, ciaddr: address, serverId: GATEWAY }, address);
  await passes([]);
});

test("without the MAC check, a VM is still no router", async () => {
  await using node = await startNode({ pool, daemon: ["--guest-mac-check=false"] });
  const tap = node.vms.plug(A);
  const frames = { ...routerFrames(A, LOCAL_A), foreign: ipv6(A, "2001:db8::1", udpTo(9)) };
  expect(await passing(node, tap, frames)).toEqual(["foreign"]);
});
