// Bugs to plant in the handling of VMs.

import { type Planted, edit } from "#test/torture/planted.ts";

const bug = (
  text: string,
  reportedAs: RegExp,
  file: string,
  find: string,
  put: string,
): Planted => ({
  bug: `VMs: ${text}`,
  reportedAs,
  edits: [edit(file, find, put)],
});

export const plantedInVms: readonly Planted[] = [
  bug(
    "deleted VMs fill the pool",
    /got undefined with/,
    "core/decide/reuse.ts",
    "full.length === 1",
    "false",
  ),
  bug(
    "the newest departure is reused first",
    /was not the lease whose port was gone longest/,
    "core/decide/capacity.ts",
    'of ledger.absent("gone")',
    'of [...ledger.absent("gone")].reverse()',
  ),
  bug(
    "a reboot forgets which VMs are gone",
    /got undefined with|gone longest|no IP addresses/,
    "core/decide/clock-step.ts",
    'absence.state === "awaited"',
    "true",
  ),
  bug(
    "a VM has no time to return after a reboot",
    /got [\d.]+ with \d+ free|which \S+ holds/,
    "core/limits.ts",
    "RETURN_TIME = 5 * MINUTE",
    "RETURN_TIME = 0",
  ),
  bug(
    "a stopped Cocoon VM's lease is reused",
    /which \S+ holds|which it has lost/,
    "core/decide/capacity.ts",
    "lease.cocoon !== undefined ||",
    "",
  ),
  bug(
    "a stopped Cocoon VM's lease expires",
    /which \S+ holds|which it has lost/,
    "core/decide/sweep.ts",
    "cocoon === undefined",
    "true",
  ),
  bug(
    "a reboot frees a Cocoon VM's address",
    /with 0 free|which \S+ holds|which it has lost/,
    "core/decide/liveness.ts",
    "!isCocoonVm(lease)",
    "true",
  ),
  bug(
    "a cooling reserved address goes to another VM",
    /got undefined with|which is reserved/,
    "core/decide/capacity.ts",
    "ledger.reservations.at(ip) === undefined",
    "true",
  ),
  bug(
    "an additional MAC takes the last tenth",
    /got [\d.]+ with \d+ free/,
    "core/decide/guest-address.ts",
    "!hasSpare(ledger, pool)",
    "false",
  ),
  bug(
    "CNI and DHCP give two addresses",
    /in place of its own/,
    "broker/leasing/vms.ts",
    "container !== undefined &&",
    "false &&",
  ),
  bug(
    "a deleted VM keeps its lease",
    /got \S+ which \S+ holds/,
    "broker/cocoon/controller.ts",
    "missing.length === 0",
    "true",
  ),
  bug(
    "a static lease expires",
    /the set addresses$/,
    "core/decide/static-address.ts",
    "    until: STATIC_UNTIL,\n    ...",
    "    until: now + 86_400_000,\n    ...",
  ),
  bug(
    "the placeholder MAC releases a floating address",
    /the set addresses$/,
    "core/ledger/lease-index.ts",
    "!isFloating(lease)",
    "true",
  ),
  bug(
    "a VM is its own partner",
    /the set partners/,
    "broker/guards/grant-elements.ts",
    "one.vm !== vm &&",
    "",
  ),
  bug(
    "a twin outlives its lease",
    /the set \w+6/,
    "broker/guards/guard-tables.ts",
    "this.#countTwin(set, key, step)",
    "this.#countTwin(set, key, 1)",
  ),
];
