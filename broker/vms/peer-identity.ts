// Finds what is behind a veth port, by the namespace of its other end: an interface with a CNI lease, or a Cocoon VM.

import type { PeerIdentity, PortPeer } from "#broker/leasing/vm-leasing.ts";
import type { Pool } from "#core/address/range.ts";
import { type Attachment, type ContainerLease, isOfContainer } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { type VmInterface, nicNumber, vmIdOfNamespace, vmOfAttachment } from "#core/ledger/vm.ts";
import { sharedRun } from "#core/shared-run.ts";
import { isOfPool } from "#core/space/pool.ts";

type NamespaceId = Promise<number | undefined>;

export interface PeerIdentityOptions {
  readonly ledger: Ledger;
  readonly pool: Pool;
  readonly namespaceId: (path: string) => NamespaceId;
  /** Paths of the host's named namespaces. */
  readonly namedNamespaces: () => Promise<readonly string[]>;
}

/** The kernel reuses a namespace's number, so a remembered number is only a hint and is checked on a match. */
export function createPeerIdentity(
  options: PeerIdentityOptions,
): (peer: PortPeer) => Promise<PeerIdentity> {
  const { ledger, pool, namedNamespaces } = options;
  // One unreadable namespace must not keep other VMs from their addresses.
  const namespaceId = (path: string): NamespaceId =>
    options.namespaceId(path).catch(() => undefined);
  const attachmentIds = new WeakMap<Attachment, NamespaceId>();
  /** The paths of Cocoon's namespaces, by number. */
  const paths = new Map<number, string>();
  const containers = new WeakMap<PortPeer, Promise<ContainerLease | undefined>>();
  const vms = new WeakMap<PortPeer, VmInterface | undefined>();

  async function findContainer({
    namespace,
    ifname,
  }: PortPeer): Promise<ContainerLease | undefined> {
    for (const lease of [...ledger.leases()].filter(isOfContainer).toReversed()) {
      const { attachment, owner, ip } = lease;
      if ((ifname ?? owner.ifname) !== owner.ifname || !isOfPool(pool, ip)) continue;
      const id = attachmentIds.get(attachment) ?? namespaceId(attachment.netns);
      attachmentIds.set(attachment, id);
      if ((await id) === namespace && (await namespaceId(attachment.netns)) === namespace)
        return lease;
    }
    return undefined;
  }

  /** VMs that boot together share one listing. */
  const scanner = (which: "new" | "all"): (() => Promise<void>) =>
    sharedRun(async () => {
      const listed = new Set(await namedNamespaces());
      for (const [id, path] of paths) if (!listed.has(path)) paths.delete(id);
      for (const path of which === "all" ? listed : listed.difference(new Set(paths.values()))) {
        const id = vmIdOfNamespace(path) === undefined ? undefined : await namespaceId(path);
        if (id !== undefined) paths.set(id, path);
      }
    });
  const scans = [undefined, scanner("new"), scanner("all")];

  async function findVm({ namespace, ifname = "" }: PortPeer): Promise<VmInterface | undefined> {
    for (const scan of scans) {
      await scan?.();
      const path = paths.get(namespace) ?? "";
      const id = vmIdOfNamespace(path);
      if (id !== undefined && (await namespaceId(path)) === namespace)
        return { id, nic: nicNumber(ifname) };
    }
    return undefined;
  }

  return async (peer) => {
    const finding = containers.get(peer) ?? findContainer(peer);
    containers.set(peer, finding);
    const lease = await finding;
    if (lease !== undefined)
      return { container: lease.owner, vm: vmOfAttachment(lease.owner, lease.attachment) };
    const vm = vms.has(peer) ? vms.get(peer) : await findVm(peer);
    // No namespace is listed until Cocoon's daemon starts, so a miss before that is not final.
    if (paths.size > 0) vms.set(peer, vm);
    return { vm };
  };
}
