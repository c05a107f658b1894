// Runs the commands of docs/guests.md and its reference as printed, with the test node's folder in place of /run/cocoon-net.

import { readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { expect, test } from "vitest";
import type { Mac } from "#core/address/address.ts";
import { DIST, nodeEnvironment } from "#test/kit/broker-process.ts";
import { type ServingNode, startNode } from "#test/kit/serving-node.ts";
import { commandsBySection } from "#test/packaging/guide-page.ts";

const MAC = "52:54:00:12:34:56" as Mac;

function follow(node: ServingNode, commands: readonly string[] = ["false"]) {
  const script = commands.join("\n").replaceAll("/run/cocoon-net", dirname(node.paths.socket));
  return node.namespace.exec(["sh", "-ec", `PATH="$0:$PATH"\n${script}`, DIST], {
    env: nodeEnvironment(node),
  });
}

test("the guide: name a VM, reserve its address, and delete it", async () => {
  await using node = await startNode({ subnet: "10.77.100.0/24" });
  const page = await readFile(new URL("../../docs/guests.md", import.meta.url), "utf8");
  const [, reserved = "", records = ""] = Array.from(
    page.matchAll(/^```text\n(.*?)^```$/gms),
    ([, block]) => block,
  );
  const [find, name, reserve, floating, remove, ...more] = (
    await commandsBySection("guests.md")
  ).values();
  expect(more).toEqual([]);
  const ip = await node.vms.boot(MAC);
  expect(await follow(node, find)).toMatch(/^10\.77\.100\.2 +leased +guest 52:54.* running$/m);
  await follow(node, name);
  expect(await follow(node, reserve)).toBe(reserved);
  expect(await follow(node, floating)).toContain(records);
  node.vms.unplug(MAC);
  await follow(node, remove);
  expect(await node.lease(ip)).toMatchObject({ state: "cooling" });
  expect(await node.cocoonNet("reserve", "--list")).not.toContain("db-1");
});

test("the reference: reserve by the socket, label a lease, and release it as vk-cocoon does", async () => {
  await using node = await startNode({ subnet: "10.77.100.0/24" });
  const sections = await commandsBySection("reference/vms.md");
  expect([...sections.keys()]).toEqual(["Reservations", "Names", "Cocoon"]);
  expect(await follow(node, sections.get("Reservations"))).toContain("10.77.100.51");
  await node.cocoonNet("reserve", "10.77.100.50", "--mac", MAC);
  const ip = await node.vms.boot(MAC);
  expect(await follow(node, sections.get("Names"))).toMatch(/^10\.77\.100\.50 .*web-1/m);
  await follow(node, sections.get("Cocoon"));
  expect(await node.lease(ip)).toMatchObject({ state: "cooling" });
  expect((await node.broker.ask("GET", "/v1/reservations")).body).toMatchObject({
    reservations: [{ ip, state: "waiting" }],
  });
});
