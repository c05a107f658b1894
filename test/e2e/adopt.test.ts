// adopt on real links: it sees idle bridges, takes the operator's address list, and asks only before it removes a leased address.

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { client } from "#test/kit/client-packet.ts";
import { savedForms } from "#test/kit/saved-forms.ts";
import { startNode } from "#test/kit/serving-node.ts";
import { readIpsFile } from "#provision/ips-file.ts";

test("adopt checks the host, the address list and the leases", async () => {
  await using node = await startNode();
  const other = ["--state-dir", join(node.folder, "other"), "--subnet"];

  await node.namespace.exec(["ip", "link", "add", "virbr0", "type", "bridge"]);
  await node.namespace.exec(["ip", "address", "add", "192.168.122.1/24", "dev", "virbr0"]);
  const idle = await node.tryCocoonNet(
    "adopt",
    "--platform",
    "local",
    ...other,
    "192.168.122.0/24",
  );
  expect(idle).toMatchObject({ code: 2, stderr: expect.stringContaining("in use on virbr0") });
  // This block does not hold the link's own address, but other hosts on the link may have addresses in it.
  const part = "192.168.122.128/25";
  expect(await node.tryCocoonNet("pool", "add", part)).toMatchObject({
    code: 5,
    stderr: expect.stringContaining("192.168.122.1/24, a network of this host"),
  });
  expect(
    await node.tryCocoonNet("adopt", "--platform", "local", "--dry-run", ...other, part),
  ).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(`warning: ${part} is inside 192.168.122.1/24 on virbr0`),
  });

  const noMetadata = { COCOON_NET_VOLCENGINE_METADATA: "http://127.0.0.1:1" };
  const adopt = (...flags: string[]) =>
    node.tryWith(
      noMetadata,
      "adopt",
      "--platform",
      "volcengine",
      ...other,
      "172.31.7.0/24",
      ...flags,
    );
  const pooled = async () =>
    JSON.parse(await readFile(join(node.folder, "other/pool.json"), "utf8")).ips;
  expect((await adopt("--dry-run")).stdout).toContain("--ips-file");
  const list = join(node.folder, "ips.txt");
  await writeFile(list, "172.31.7.9\n172.31.8.9\n");
  expect(await adopt("--ips-file", list)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("172.31.8.9"),
  });
  await writeFile(list, "172.31.7.9\n172.31.7.\n");
  await expect(readIpsFile(list)).rejects.toThrow("line 2");
  for (const [, bytes] of savedForms(
    'Private IP\n"172.31.7.100",\n\n172.31.7.9 # eth1\n172.31.7.9/32\n',
  )) {
    await writeFile(list, bytes);
    expect(await readIpsFile(list)).toEqual(["172.31.7.100", "172.31.7.9", "172.31.7.9"]);
  }
  expect((await adopt("--ips-file", list)).stdout).not.toContain("--ips-file");
  expect(await pooled()).toEqual(["172.31.7.9", "172.31.7.100"]);
  await adopt("--pool-size", "1");
  expect(await pooled()).toEqual(["172.31.7.9"]);

  await node.vms.boot(client(1));
  const second = await node.vms.boot(client(2));
  expect(await node.tryCocoonNet("adopt", "--pool-size", "2")).toMatchObject({ code: 0 });
  expect(await node.tryCocoonNet("adopt", "--pool-size", "1")).toMatchObject({
    code: 5,
    stderr: expect.stringContaining(second),
  });
});
