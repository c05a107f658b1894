// A static host outside the pool needs a platform that routes the whole subnet to the node.

import { expect, test } from "vitest";
import { nodeSiteOf } from "#broker/setup/node-site.ts";
import { ip } from "#core/address/address.ts";
import { staticHostFault } from "#core/address/node-site.ts";
import { parsePoolFile } from "#state/pool-file.ts";
import { poolFile } from "#test/kit/serving-node.ts";

const provisioning = { version: 1, state: "complete", generation: "a", node: {} };
const NOT_ROUTED = "not routed to this node by the cloud";

test.for([
  [{ platform: "local" }, undefined],
  [{ platform: "local", away: ["10.94.0.5"] }, "on another node"],
  [{ platform: "gke", provisioning }, undefined],
  [{ platform: "gke", provisioning: { ...provisioning, movable: true } }, NOT_ROUTED],
  [{ platform: "volcengine" }, NOT_ROUTED],
] as const)("%j: %s", ([fields, fault]) => {
  const text = JSON.stringify({ ...poolFile(), ips: ["10.94.0.100"], ...fields });
  const site = nodeSiteOf(parsePoolFile(text, "pool.json"), [], [], []);
  expect(staticHostFault(site, ip("10.94.0.5"))).toBe(fault);
});
