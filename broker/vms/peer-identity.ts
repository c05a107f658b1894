// Finds what is behind a veth port, by the namespace of its other end: an interface with a CNI lease, or a Cocoon VM.

import type { PeerIdentity, PortPeer } from "#broker/leasing/vm-leasing.ts";
import type { Pool } from "#core/address/range.ts";
import { type Attachment, type ContainerLease, isOfContainer } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { type VmInterface, nicNumber, vmIdOfNamespace, vmOfAttachment } from "#core/ledger/vm.ts";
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
  let namedIds = new Map<string, NamespaceId>();
  const containers = new WeakMap<PortPeer, Promise<ContainerLease | undefined>>();
  const vms = new WeakMap<PortPeer, VmInterface>();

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

  async function findVmId(namespace: number): Promise<string | undefined> {
    const paths = (await namedNamespaces()).filter((path) => vmIdOfNamespace(path) !== undefined);
    namedIds = new Map(paths.map((path) => [path, namedIds.get(path) ?? namespaceId(path)]));
    const hints = await Promise.all(namedIds.values());
    for (const path of [...paths.filter((_, place) => hints[place] === namespace), ...paths]) {
      const id = namespaceId(path);
      namedIds.set(path, id);
      if ((await id) === namespace) return vmIdOfNamespace(path);
    }
    return undefined;
  }

  return async (peer) => {
    const finding = containers.get(peer) ?? findContainer(peer);
    containers.set(peer, finding);
    const lease = await finding;
    if (lease !== undefined)
      return { container: lease.owner, vm: vmOfAttachment(lease.owner, lease.attachment) };
    const id = vms.has(peer) ? undefined : await findVmId(peer.namespace);
    if (id !== undefined) vms.set(peer, { id, nic: nicNumber(peer.ifname ?? "") });
    return { vm: vms.get(peer) };
  };
}
