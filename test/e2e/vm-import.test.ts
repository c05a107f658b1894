// `vm import` on a node whose pool is part of its subnet, and the static hosts' real traffic.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { type Mac, ip } from "#core/address/address.ts";
import { poolFile, startNode } from "#test/kit/serving-node.ts";
import { openTap } from "#test/kit/tap.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { arpRequest } from "./ethernet.ts";
import { inSet, passes, received, run } from "./vm-frames.ts";

const mac = (number: number) => `52:54:00:49:05:0${number}` as Mac;
const at = (last: number) => `10.94.0.${last}`;
const hostsOf = (...lasts: number[]) =>
  `<network><ip><dhcp>\n${lasts.map((last, index) => `<host mac='${mac(index + 1)}' name='vm${index + 1}' ip='${at(last)}'/>\n`).join("")}</dhcp></ip></network>`;

test("imported hosts outside the pool work by DHCP and without, and never share an address", async () => {
  await using node = await startNode({ pool: { ...poolFile(), ips: [100, 101, 102].map(at) } });
  const file = join(node.folder, "default.xml");
  await writeFile(file, hostsOf(5, 1, 5));
  const refused = await node.tryCocoonNet("vm", "import", file);
  expect(refused.code).toBe(2);
  expect(refused.stdout).toMatch(/^2 .* would add.*\n3 .* the gateway\n4 .* already reserved/m);
  await writeFile(file, `\uFEFF${hostsOf(5, 6, 7).replaceAll("\n", "\r\n")}`, "utf16le");
  expect(await node.cocoonNet("vm", "import", file, "--dry-run")).toContain("would add");
  expect(await node.cocoonNet("reserve", "--list")).toBe("No reservations.\n");

  // A pod of another allocator has the third host's address.
  const pod = await node.plugGuest("pod", mac(9));
  await run(pod, `ip address add ${at(7)}/24 dev eth0`);
  expect((await node.tryCocoonNet("vm", "import", file)).stdout).toMatch(/^4 .* in use on port/m);
  await run(pod, "ip address flush dev eth0");
  expect(await node.cocoonNet("vm", "import", file)).toMatch(/^4 +vm3 .* added/m);
  await run(pod, `ip address add ${at(7)}/24 dev eth0`);
  expect(await node.cocoonNet("vm", "import", file)).not.toContain("added");
  expect(await node.vms.boot(mac(3))).toMatch(/\.10\d$/);

  const first = node.vms.plug(mac(1), "first");
  expect(await node.vms.boot(mac(1))).toBe(at(5));
  await waitFor(() => passes(node, first, mac(1), at(5)), { what: "the DHCP host's traffic" });
  const second = node.vms.plug(mac(2), "second");
  await inSet(node, "guarded", "second");
  await waitFor(() => passes(node, second, mac(2), at(6)), { what: "the static host's traffic" });
  expect(await passes(node, second, mac(2), at(5))).toBe(false);
  expect(await node.routeOf(at(6))).toContain("cni0");
  expect((await node.status()).pools).toMatchObject([{ size: 3, leased: 1 }]);
  expect((await node.tryCocoonNet("fsck")).code).toBe(0);
});

test("without the MAC check, a reserved address waits while another VM answers for it", async () => {
  await using node = await startNode({
    pool: { ...poolFile(), ips: [100, 101, 102].map(at) },
    daemon: ["--guest-mac-check=false"],
  });
  using vm = new DisposableStack();
  const silent = vm.use(openTap(node, "silent"));
  const reply = arpRequest({ from: mac(1), ip: ip(at(5)), target: ip(at(1)) });
  reply.writeUInt16BE(2, 20);
  const isQuestion = (frame: Buffer) => frame.subarray(38, 42).join(".") === at(5);
  await node.cocoonNet("reserve", at(5), "--mac", mac(2));
  vm.adopt(
    setInterval(() => received(silent).some(isQuestion) && silent.send(reply), 10),
    clearInterval,
  );
  const isListed = async () =>
    (await node.cocoonNet("reserve", "--list")).includes("in use on port silent");
  await waitFor(isListed, { what: "the other VM" });
  expect(await node.vms.boot(mac(2))).toBe(at(100));
  vm.dispose();
  await waitFor(async () => !(await isListed()), { what: "the other VM's end" });
  expect(await node.vms.boot(mac(2))).toBe(at(5));
});
