// Network namespaces without a name. Only this process holds them, so the kernel removes them and their links when it ends.

import { randomBytes } from "node:crypto";
import { closeSync, constants, openSync } from "node:fs";
import { lastErrno, libcCall } from "#io/libc-call.ts";
import { runCommand } from "#broker/linux/command.ts";
import { BrokerError } from "#core/errors.ts";
import { type Mac, macFromBytes } from "#core/address/address.ts";

const unshare = libcCall("int unshare(int)");
const setns = libcCall("int setns(int, int)");
const CLONE_NEWNET = 0x4000_0000;
const OWN = "/proc/thread-self/ns/net";

export interface Namespace {
  /** Runs synchronous work inside. Sockets that it opens and programs that it starts stay there. */
  inside<Result>(work: () => Result): Result;
}

export interface NewNamespace extends Namespace, Disposable {
  /** A path by which other programs open it. */
  readonly path: string;
}

export const nodeNamespace: Namespace = { inside: (work) => work() };

export const createNamespace = (): NewNamespace =>
  namespaceOf(
    visit(
      () => unshare(CLONE_NEWNET),
      () => openSync(OWN, "r"),
    ),
  );

/** An existing namespace, such as a container's. */
export const openNamespace = (path: string): NewNamespace =>
  namespaceOf(openSync(path, constants.O_RDONLY | constants.O_NONBLOCK));

function namespaceOf(file: number): NewNamespace {
  return {
    path: `/proc/${process.pid}/fd/${file}`,
    inside: (work) => visit(() => setns(file, CLONE_NEWNET), work),
    [Symbol.dispose]: () => closeSync(file),
  };
}

/** Runs iproute2's `ip`. */
export const runIp = (namespace: Namespace, ...words: readonly string[]): Promise<string> =>
  namespace.inside(() => runCommand("ip", words));

/** Joins the node to `eth0` of the namespace by a veth pair, until `undo` is disposed. `own` and `peer` are words of `ip link add`. */
export async function addVeth(
  namespace: NewNamespace,
  { name, own, peer }: { readonly name: string } & Record<"own" | "peer", readonly string[]>,
  undo: AsyncDisposableStack,
): Promise<void> {
  const far = ["peer", "eth0", ...peer, "netns", namespace.path];
  await runIp(nodeNamespace, "link", "add", name, ...own, "up", "type", "veth", ...far);
  undo.defer(async () => void (await runIp(nodeNamespace, "link", "del", name).catch(() => "")));
  await runIp(namespace, "link", "set", "eth0", "up");
}

export const randomMac = (): Mac => macFromBytes(Buffer.of(0x02, ...randomBytes(5)));

function visit<Result>(enter: () => number, work: () => Result): Result {
  const home = openSync(OWN, "r");
  try {
    if (enter() !== 0)
      throw new BrokerError(
        "permission-denied",
        `cannot enter a network namespace for the probes (errno ${lastErrno()})`,
        { hint: "run doctor --traffic as root" },
      );
    return work();
  } finally {
    setns(home, CLONE_NEWNET);
    closeSync(home);
  }
}
