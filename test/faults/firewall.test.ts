// Somebody else's firewall drops the guests' DHCP requests: the broker and doctor name the rule and how to let them pass.

import { expect, it } from "vitest";
import type { Mac } from "#core/address/address.ts";
import type { Finding } from "#core/problems/finding.ts";
import { startLeasingNode } from "#test/kit/leasing-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const MAC = "02:68:00:00:00:03" as Mac;
const GUARD = "table inet guard { chain in { type filter hook input priority 10; policy drop; }; }";
const WHERE = "hook input, table inet guard, chain in: policy drop";
const REMEDY = `add rule inet guard in iifname "cni0" udp dport 67 accept`;

it("is told of while requests are lost, and no longer when they arrive (NODE-31)", async () => {
  await using node = await startLeasingNode();
  const told = async () =>
    (await node.status()).warnings.filter((warning) => warning.startsWith("DHCP requests"));
  await node.namespace.exec(["nft", GUARD]);
  const [warning] = await waitFor(
    async () => {
      await node.wire.send({ type: "discover", mac: MAC });
      const warnings = await told();
      return warnings.length > 0 && warnings;
    },
    { what: "the broker to miss the requests" },
  );
  expect(warning).toContain(WHERE);
  expect((await node.status()).problems?.map(({ commands }) => commands)).toContainEqual([
    ["nft", REMEDY],
  ]);
  const { stdout } = await node.tryCocoonNet("doctor", "--no-cloud", "--output", "json");
  const findings = JSON.parse(stdout) as readonly Finding[];
  expect(findings.find(({ check }) => check === "other firewalls")).toMatchObject({
    state: "problem",
    detail: `DHCP requests on cni0 are dropped: ${WHERE}`,
    remedy: expect.stringContaining(REMEDY),
  });

  await node.namespace.exec(["nft", REMEDY]);
  await node.bind(MAC);
  await waitFor(async () => (await told()).length === 0, { what: "the warning to end" });
});
