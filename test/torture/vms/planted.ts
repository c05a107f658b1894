// Bugs to plant in the handling of VMs.

import { type Planted, edit } from "#test/torture/planted.ts";

const bug = (text: string, file: string, find: string, put: string): Planted => ({
  bug: `VMs: ${text}`,
  edits: [edit(file, find, put)],
});

export const plantedInVms: readonly Planted[] = [
  bug("deleted VMs fill the pool", "core/decide/reuse.ts", "full.length === 1", "false"),
  bug(
    "the newest departure is reused first",
    "core/decide/reuse.ts",
    "of vms.departed()",
    "of [...vms.departed()].reverse()",
  ),
  bug(
    "a stopped Cocoon VM's lease is reused",
    "core/decide/reuse.ts",
    "cocoon === undefined &&",
    "",
  ),
  bug(
    "a stopped Cocoon VM's lease expires",
    "core/decide/sweep.ts",
    "cocoon === undefined",
    "true",
  ),
  bug(
    "a reboot frees a Cocoon VM's address",
    "core/decide/liveness.ts",
    "!isCocoonVm(lease)",
    "true",
  ),
  bug(
    "a cooling reserved address goes to another VM",
    "core/decide/choose-address.ts",
    "ledger.reservations.at(ip) === undefined",
    "true",
  ),
  bug(
    "an additional MAC takes the last tenth",
    "core/decide/guest-address.ts",
    "!hasSpare(ledger, pool)",
    "false",
  ),
  bug(
    "CNI and DHCP give two addresses",
    "broker/leasing/vms.ts",
    "container !== undefined &&",
    "false &&",
  ),
  bug(
    "a deleted VM keeps its lease",
    "broker/cocoon/controller.ts",
    "missing.length === 0",
    "true",
  ),
  bug(
    "a static lease expires",
    "core/decide/static-address.ts",
    "    until: STATIC_UNTIL,\n    ...",
    "    until: now + 86_400_000,\n    ...",
  ),
  bug(
    "the placeholder MAC releases a floating address",
    "core/ledger/lease-index.ts",
    "!isFloating(lease)",
    "true",
  ),
  bug("a VM is its own partner", "broker/guards/grant-elements.ts", "one.vm !== vm &&", ""),
  bug(
    "a twin outlives its lease",
    "broker/guards/guard-tables.ts",
    "this.#countTwin(set, key, step)",
    "this.#countTwin(set, key, 1)",
  ),
];
