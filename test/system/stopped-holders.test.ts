// With the broker stopped, teardown asks the bridge which VMs of the ledger still run.

import { join } from "node:path";
import { expect, test } from "vitest";
import { holdersOf } from "#broker/offline/holders.ts";
import { replaceLedger } from "#broker/stores/ledger-folder.ts";
import { ip, macFromBytes } from "#core/address/address.ts";
import { MINUTE } from "#core/time.ts";
import { parsePoolFile } from "#state/pool-file.ts";
import { enterNamespaceWithoutIpv6, forwards, run } from "#test/kit/fresh-namespace.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { guestAt } from "#test/stores/lease-at.ts";

const POOL = '{"platform":"local","subnet":"10.9.0.0/24","gateway":"10.9.0.1"}';

test("of 250 VMs with a lease, it names the one that answers", async () => {
  await using net = await namespaces("vm");
  await using folder = await temporaryFolder();
  enterNamespaceWithoutIpv6();
  run("ip link add cni0 up type bridge");
  run(`ip link add port up master cni0 type veth peer name eth0 netns ${net.vm.path}`);
  run(`ip -n ${net.vm.name} address add 10.9.0.251/24 dev eth0`);
  run(`ip -n ${net.vm.name} link set eth0 up`);
  await forwards("port");
  const records = Array.from({ length: 250 }, (_, index) => {
    const mac = macFromBytes(Buffer.of(2, 0, 0, 0, 0, index));
    const lease = guestAt(ip(`10.9.0.${index + 2}`), mac, Date.now() + 60 * MINUTE);
    return { kind: "lease", lease } as const;
  });
  const ledgerPath = join(folder.path, "ledger");
  await replaceLedger(ledgerPath, records, { detail: "a test", trouble: () => undefined });

  const config = { ledgerPath, bridge: "cni0" };
  const { lines } = await holdersOf(config, parsePoolFile(POOL, "pool.json"));
  expect(lines).toEqual([expect.stringContaining("10.9.0.251 is in use by")]);
});
