// Runs the commands of docs/guests.md as printed, with the test node's folder in place of /run/cocoon-net.

import { dirname } from "node:path";
import { expect, test } from "vitest";
import type { Mac } from "#core/address/address.ts";
import { DIST, nodeEnvironment } from "#test/kit/broker-process.ts";
import { startNode } from "#test/kit/serving-node.ts";
import { commandsBySection } from "#test/packaging/guide-page.ts";

test("reserve an address, name its VM, and release it", async () => {
  await using node = await startNode({ subnet: "10.77.100.0/24" });
  const sections = await commandsBySection("guests.md");
  expect([...sections.keys()]).toEqual([
    "Reserve an address",
    "Static, floating and routed addresses",
    "Name a VM",
    "Cocoon",
    "DHCP options",
  ]);
  const follow = (section: string) => {
    const script = (sections.get(section) ?? [])
      .join("\n")
      .replaceAll("/run/cocoon-net", dirname(node.paths.socket));
    return node.namespace.exec(["sh", "-ec", `PATH="$0:$PATH"\n${script}`, DIST], {
      env: nodeEnvironment(node),
    });
  };
  expect(await follow("Reserve an address")).toMatch(/^10\.77\.100\.2\n10\.77\.100\.50\n/);
  const ip = await node.vms.boot("52:54:00:12:34:56" as Mac);
  expect(await follow("Name a VM")).toMatch(/^10\.77\.100\.50 .*web-1/m);
  await follow("Cocoon");
  expect(await node.lease(ip)).toMatchObject({ state: "cooling" });
  expect((await node.broker.ask("GET", "/v1/reservations")).body).toMatchObject({
    reservations: [{ ip, state: "waiting" }],
  });
  expect(await follow("Static, floating and routed addresses")).toMatch(
    /^lb-2 .* 10\.77\.100\.200 +192\.168\.50\.0\/24$/m,
  );
});
