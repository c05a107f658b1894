// Moves this test process into a network namespace of its own; it vanishes with the process or the next call.

import { execFileSync } from "node:child_process";
import { closeSync, existsSync, openSync, writeFileSync } from "node:fs";
import koffi from "koffi";
import { waitFor } from "./wait-for.ts";

const CLONE_NEWNET = 0x40000000;
/** A kernel without IPv6 has no such file. */
const NO_IPV6 = "/proc/sys/net/ipv6/conf/all/disable_ipv6";
const libc = koffi.load("libc.so.6");
const unshare = libc.func("int unshare(int)") as (flags: number) => number;
const setns = libc.func("int setns(int, int)") as (fd: number, type: number) => number;

/**
 * Only the calling thread moves: synchronous calls, sockets and child processes are inside, asynchronous file reads of
 * /proc are not.
 */
export function enterFreshNamespace(): void {
  if (unshare(CLONE_NEWNET) !== 0) {
    throw new Error(`cannot make a network namespace (errno ${koffi.errno()}): run as root`);
  }
  run("ip link set lo up");
}

/** The same without IPv6, which sends datagrams on a new link, and has an address and a route for it a second later. */
export function enterNamespaceWithoutIpv6(): void {
  enterFreshNamespace();
  if (existsSync(NO_IPV6)) writeFileSync(NO_IPV6, "1");
}

/** Moves there, as {@link enterFreshNamespace} does, until it is disposed. `path` is a file that names the namespace. */
export function enterNamespace(path: string): Disposable {
  const before = openSync("/proc/thread-self/ns/net", "r");
  const there = openSync(path, "r");
  const enter = (fd: number): void => {
    if (setns(fd, CLONE_NEWNET) !== 0)
      throw new Error(`cannot enter a network namespace (errno ${koffi.errno()}): run as root`);
    closeSync(fd);
  };
  enter(there);
  return { [Symbol.dispose]: () => enter(before) };
}

/** Waits for a port of a bridge: until the kernel has seen to its carrier a link drops what it is given. */
export const forwards = (port: string): Promise<true> =>
  waitFor(() => run(`ip -d link show ${port}`).includes("state forwarding"), {
    what: `${port} to forward`,
  });

/**
 * Adds the veth pair `here` and `there` and waits until both ends are operational. The kernel activates a link's
 * queue some time after `ip link set up` returns, and until then it drops frames while reporting them as sent.
 */
export async function addVethPair(mtu = 1_500): Promise<void> {
  const ends = ["here", "there"];
  run(`ip link add here mtu ${mtu} type veth peer name there mtu ${mtu}`);
  for (const end of ends) run(`ip link set ${end} up`);
  await waitFor(() => ends.every((end) => run(`ip link show ${end}`).includes("state UP")), {
    what: "the veth pair to be operational",
  });
}

/** Runs a command line of plain words and answers its standard output. */
export function run(line: string, input?: string): string {
  const [command = "", ...words] = line.split(" ");
  return execFileSync(command, words, {
    encoding: "utf8",
    stdio: ["pipe", "pipe", "pipe"],
    maxBuffer: 256 * 1024 * 1024,
    ...(input === undefined ? {} : { input }),
  });
}
