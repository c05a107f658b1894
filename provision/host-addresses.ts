// The host's IPv4 addresses, including those of links that are down or have no carrier.

import { execFileSync } from "node:child_process";
import { networkInterfaces } from "node:os";
import { hasCode } from "#core/errors.ts";
import { failure, reasonOf } from "./errors.ts";
import type { NicAddress } from "./node-subnet.ts";

interface HostAddress extends NicAddress {
  readonly cidr: string;
}

const DEADLINE_MS = 30_000;
const MAX_BYTES = 64 * 1_024 * 1_024;
const LINE = /^\d+: (\S+)\s+inet ([\d.]+)(\/\d+)?/gm;

export function readHostAddresses(): readonly HostAddress[] {
  try {
    const text = execFileSync("ip", ["-4", "-oneline", "address", "show"], {
      encoding: "utf8",
      timeout: DEADLINE_MS,
      maxBuffer: MAX_BYTES,
      stdio: "pipe",
    });
    return Array.from(text.matchAll(LINE), ([, nic = "", ip = "", length = "/32"]) => ({
      nic,
      ip,
      cidr: ip + length,
    }));
  } catch (thrown) {
    if (hasCode(thrown, "ENOENT")) return addressesWithCarrier();
    throw failure(
      "system-failure",
      `cannot list this host's addresses: ${reasonOf(thrown)}`,
      "check that `ip address show` works",
      thrown,
    );
  }
}

/** For hosts without iproute2. Node omits links without carrier. */
const addressesWithCarrier = (): readonly HostAddress[] =>
  Object.entries(networkInterfaces()).flatMap(([nic, found = []]) =>
    found
      .filter(({ family }) => family === "IPv4")
      .map(({ address, cidr }) => ({ nic, ip: address, cidr: cidr ?? address })),
  );
