// A part of the uplink's /64 that another host uses already.

import { expect, test } from "vitest";
import { namespaces } from "#test/kit/namespaces.ts";
import { startNode } from "#test/kit/serving-node.ts";
import { callBridge, waitForIpv6 } from "./ipv6-pods.ts";
import { wireUplink } from "./ipv6-uplink.ts";
import { sh } from "./linux-vm.ts";

const WAIT = { timeout: 60_000 };

test("adopt refuses a used part, and status names a twin that another host has", async () => {
  await using node = await startNode({ adopt: ["--manage-iptables"] });
  await using net = await namespaces("pod");
  const router = await wireUplink(node);
  const adopt = (part: number) =>
    node.tryCocoonNet("adopt", "--ipv6-prefix", `2001:db8:1:0:${part}::/80`, "--ipv6-drop-inbound");
  const duplicates = async () =>
    ((await node.status()).problems ?? []).flatMap(({ code, why }) =>
      code === "ipv6-duplicates" ? why : [],
    );

  await sh(router, "ip address add 2001:db8:1:0:1:0:a5e:9/64 dev router0 nodad");
  expect((await adopt(1)).stderr).toMatch(
    /answers\s+for\s+2001:db8:1:0:1:0:a5e:9.*for\s+example\s+2001:db8:1:0:2::\/80/s,
  );
  // Another node with the same subnet, which has no guests yet.
  await sh(
    router,
    `sysctl -qw net.ipv6.conf.all.proxy_ndp=1
    ip neighbour add proxy 2001:db8:1:0:2:0:a5e:ff dev router0`,
  );
  expect((await adopt(2)).stderr).toContain("2001:db8:1:0:3::/80");
  expect((await adopt(3)).code).toBe(0);
  await waitForIpv6(node);
  await expect.poll(() => sh(node, "ip -6 neighbour show proxy"), WAIT).toContain("3:0:a5e:ff ");

  const twin = "2001:db8:1:0:3:0:a5e:2";
  await sh(router, `ip address add ${twin}/64 dev router0 nodad`);
  await callBridge(node, "ADD", net.pod);
  await expect.poll(duplicates, WAIT).toEqual([expect.stringContaining(`answers for ${twin}`)]);
  await sh(router, `ip address del ${twin}/64 dev router0`);
  await expect.poll(duplicates, WAIT).toEqual([]);
});

const ANSWER_ALL = `
import socket
link = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
link.bind(("router0", 3))
out = socket.socket(socket.AF_INET6, socket.SOCK_RAW, 58)
out.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_UNICAST_HOPS, 255)
print("listening", flush=True)
while True:
    frame = link.recv(2000)
    if frame[12:14] == b"\\x86\\xdd" and frame[20] == 58 and frame[54] == 135 and frame[22] == 0x20:
        asker, target = socket.inet_ntop(socket.AF_INET6, frame[22:38]), frame[62:78]
        if target == socket.inet_pton(socket.AF_INET6, "2001:db8:1::2"): continue
        out.sendto(bytes([136, 0, 0, 0, 0xc0, 0, 0, 0]) + target, (asker, 0))
        print("answered", flush=True)`;

test("a router that answers for every address is no other holder", async () => {
  await using node = await startNode({ adopt: ["--manage-iptables"] });
  await wireUplink(node);
  await using proxy = node.uplink.spawn(["python3", "-c", ANSWER_ALL]);
  await expect.poll(() => proxy.stdout(), WAIT).toContain("listening");
  await node.cocoonNet("adopt", "--ipv6-prefix", "2001:db8:1:0:1::/80");
  await expect.poll(() => proxy.stdout(), WAIT).toContain("answered");
});
