// A tap device that this process holds open, as a hypervisor does for a VM's network card.

import { closeSync, constants, openSync, writeSync } from "node:fs";
import { lastErrno, libcCall } from "#io/libc-call.ts";
import { enterNamespace } from "./fresh-namespace.ts";

const TUNSETIFF = 0x400454ca;
const SIOCSIFFLAGS = 0x8914;
const SIOCGIFMTU = 0x8921;
const SIOCSIFMTU = 0x8922;
const SIOCGIFINDEX = 0x8933;
const SIOCBRADDIF = 0x89a2;
/** IFF_TAP and IFF_NO_PI. */
const PLAIN_FRAMES = 0x1002;
/** IFF_UP, IFF_BROADCAST and IFF_MULTICAST. */
const UP = 0x1003;
const AF_INET = 2;
const SOCK_DGRAM = 2;
const EBUSY = 16;
const IFREQ = { size: 40, value: 16 };

const socket = libcCall("int socket(int, int, int)");
const ioctl = libcCall("int ioctl(int, unsigned long, void *)");
const read = libcCall("int64_t read(int, void *, size_t)");
const received = Buffer.alloc(16_384);

/** A bridge in a network namespace. Every node of the kit is one. */
export interface BridgeLocation {
  readonly namespace: { readonly path: string };
  readonly bridge: string;
}

/** For a process that runs in the node's namespace. */
export const OWN_BRIDGE: BridgeLocation = {
  namespace: { path: "/proc/self/ns/net" },
  bridge: "cni0",
};

/** Disposing deletes the tap. A persistent tap (`ip tuntap add`) stays and loses its carrier. */
export interface Tap extends Disposable {
  readonly name: string;
  readonly fd: number;
  send(frame: Uint8Array): void;
  /** The next frame for the VM, or undefined if none is waiting. */
  receive(): Buffer | undefined;
  /** Attaches the tap to the bridge again, after the bridge was recreated. */
  attach(): void;
}

/** Opens or creates the tap and attaches it to the bridge. The kernel replaces `%d` in the name by a free number. */
export function openTap(where: BridgeLocation, wanted = "tap%d"): Tap {
  const tap = openLooseTap(where, wanted);
  try {
    tap.attach();
    return tap;
  } catch (thrown) {
    tap[Symbol.dispose]();
    throw thrown;
  }
}

/** Opens or creates the tap, and leaves the rest to `vm attach`. */
export function openLooseTap(where: BridgeLocation, wanted = "tap%d"): Tap {
  using _inside = enterNamespace(where.namespace.path);
  const fd = openSync("/dev/net/tun", constants.O_RDWR | constants.O_NONBLOCK);
  try {
    const { name } = configure(fd, TUNSETIFF, wanted, PLAIN_FRAMES);
    return {
      name,
      fd,
      send: (frame) => void writeSync(fd, frame),
      receive() {
        const length = read(fd, received, received.length);
        return length > 0 ? Buffer.from(received.subarray(0, length)) : undefined;
      },
      attach: () => attach(where, name),
      [Symbol.dispose]: () => closeSync(fd),
    };
  } catch (thrown) {
    closeSync(fd);
    throw thrown;
  }
}

function attach({ namespace, bridge }: BridgeLocation, name: string): void {
  using _inside = enterNamespace(namespace.path);
  const fd = socket(AF_INET, SOCK_DGRAM, 0);
  try {
    configure(fd, SIOCSIFMTU, name, configure(fd, SIOCGIFMTU, bridge).value);
    configure(fd, SIOCSIFFLAGS, name, UP);
    configure(fd, SIOCBRADDIF, bridge, configure(fd, SIOCGIFINDEX, name).value);
  } finally {
    closeSync(fd);
  }
}

/** One ioctl with a `struct ifreq`. A tap that is already on the bridge is no error. */
function configure(fd: number, request: number, name: string, value = 0) {
  const ifreq = Buffer.alloc(IFREQ.size);
  ifreq.write(name);
  ifreq.writeInt32LE(value, IFREQ.value);
  const errno = ioctl(fd, request, ifreq) === 0 ? 0 : lastErrno();
  if (errno !== 0 && !(request === SIOCBRADDIF && errno === EBUSY))
    throw new Error(`ioctl 0x${request.toString(16)} on ${name} failed with errno ${errno}`);
  return {
    name: ifreq.toString("utf8", 0, ifreq.indexOf(0)),
    value: ifreq.readInt32LE(IFREQ.value),
  };
}
