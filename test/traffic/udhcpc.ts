// Runs BusyBox's DHCP client in a guest, and shows the packets if it gets no lease.

import { setTimeout as delay } from "node:timers/promises";
import type { NetworkNamespace } from "#test/kit/namespaces.ts";

/** Asks for 90 s. With -n, udhcpc would give up after three REQUESTs, whatever -t says. */
const UDHCPC = "timeout 90 udhcpc -fq -t 90 -T 1 -A 1";
const CAPTURE_AFTER_MS = 30_000;
const CAPTURE = `timeout 10 tcpdump -lnpevvx -c 12 -i any udp port 67 2>&1; ip -s link; bridge fdb`;

export async function runUdhcpc(
  node: NetworkNamespace,
  guest: NetworkNamespace,
  options: string,
): Promise<void> {
  const client = guest.attempt(["sh", "-c", `${UDHCPC} ${options}`]);
  const isSlow =
    (await Promise.race([client, delay(CAPTURE_AFTER_MS, "slow", { ref: false })])) === "slow";
  const [atNode, atGuest] = await Promise.all(
    isSlow ? [node, guest].map((namespace) => namespace.attempt(["sh", "-c", CAPTURE])) : [],
  );
  const { code, stderr } = await client;
  // udhcpc exits with 0 although its script has failed.
  if (code === 0 && !/^(?!udhcpc: )./m.test(stderr)) return;
  const packets = isSlow
    ? `\nOn the node:\n${atNode?.stdout}\nIn the guest:\n${atGuest?.stdout}`
    : "";
  throw new Error(`udhcpc ${options} exited with ${code}:\n${stderr}${packets}`);
}
