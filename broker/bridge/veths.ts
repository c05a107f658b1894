// Finds the container or Cocoon VM behind a veth, by the kernel's number for its peer's namespace.
// The kernel reuses the number of a deleted namespace, so a remembered number is checked again on a match.

import type { Ip } from "#core/address/address.ts";
import type { ContainerLease, Lease } from "#core/ledger/lease.ts";
import { type VmInterface, nicNumber, vmIdOfNamespace } from "#core/ledger/vm.ts";
import { sharedRun } from "#core/shared-run.ts";
import type { PortPeer } from "./links.ts";

export interface Namespaces {
  /** The kernel's number for the namespace at that path. Negative or undefined if no link leads there. */
  idOf(path: string): Promise<number | undefined>;
  /** Paths of the named namespaces that may be Cocoon's. */
  named(): Promise<readonly string[]>;
}

export class Veths {
  readonly #namespaces: Namespaces;
  /** A namespace is opened at the first lookup, so that an ADD does not wait for it. */
  readonly #unresolved = new Map<Ip, ContainerLease>();
  readonly #idOf = new Map<Ip, number>();
  readonly #byId = new Map<number, Map<Ip, ContainerLease>>();
  /** Namespaces that got a lease since the last call of {@link withNewLeases}. */
  readonly #withNew = new Set<number>();
  /** The paths of Cocoon's namespaces, by number. */
  readonly #vmPaths = new Map<number, string>();
  readonly #vms = new WeakMap<PortPeer, VmInterface | undefined>();
  /** VMs that boot together share one listing. */
  readonly #scans = [
    undefined,
    sharedRun(() => this.#scan("new")),
    sharedRun(() => this.#scan("all")),
  ];

  constructor(namespaces: Namespaces) {
    this.#namespaces = namespaces;
  }

  /** Takes the address's new record. */
  set(ip: Ip, lease: Lease | undefined): void {
    const id = this.#idOf.get(ip);
    const held = id === undefined ? undefined : this.#byId.get(id);
    // A confirmation or a name changes nothing about the namespace.
    if (lease?.attachment !== undefined && held?.get(ip)?.attachment === lease.attachment)
      return void held.set(ip, lease);
    if (id !== undefined) {
      this.#idOf.delete(ip);
      this.#byId.get(id)?.delete(ip);
      if (this.#byId.get(id)?.size === 0) this.#byId.delete(id);
    }
    if (lease?.attachment === undefined) this.#unresolved.delete(ip);
    else this.#unresolved.set(ip, lease);
  }

  /** False if {@link leasesIn} is certain to find nothing. */
  mayHaveLeases(id: number): boolean {
    return this.#unresolved.size > 0 || this.#byId.has(id);
  }

  /** The CNI leases of the namespace. No lookup walks over all leases. */
  async leasesIn(id: number): Promise<readonly ContainerLease[]> {
    await this.#resolve();
    const found: ContainerLease[] = [];
    for (const lease of this.#byId.get(id)?.values() ?? [])
      if ((await this.#idAt(lease.attachment.netns)) === id) found.push(lease);
    // A lease may have ended meanwhile.
    const current = (lease: ContainerLease): ContainerLease | undefined =>
      this.#byId.get(id)?.get(lease.ip) ?? this.#unresolved.get(lease.ip);
    return found.filter((lease) => current(lease)?.sequence === lease.sequence);
  }

  /** The namespaces that got a lease since the last call. */
  async withNewLeases(): Promise<ReadonlySet<number>> {
    await this.#resolve();
    const ids = new Set(this.#withNew);
    this.#withNew.clear();
    return ids;
  }

  /** The VM in whose namespace the peer is. */
  async vmAt(peer: PortPeer): Promise<VmInterface | undefined> {
    const vm = this.#vms.has(peer) ? this.#vms.get(peer) : await this.#findVm(peer);
    // No namespace is listed until Cocoon's daemon starts, so a miss before that is not final.
    if (this.#vmPaths.size > 0) this.#vms.set(peer, vm);
    return vm;
  }

  async #findVm({ namespace, ifname }: PortPeer): Promise<VmInterface | undefined> {
    for (const scan of this.#scans) {
      await scan?.();
      const path = this.#vmPaths.get(namespace) ?? "";
      const id = vmIdOfNamespace(path);
      if (id !== undefined && (await this.#idAt(path)) === namespace)
        return { id, nic: nicNumber(ifname) };
    }
    return undefined;
  }

  async #scan(which: "new" | "all"): Promise<void> {
    const paths = this.#vmPaths;
    const listed = new Set(await this.#namespaces.named());
    for (const [id, path] of paths) if (!listed.has(path)) paths.delete(id);
    for (const path of which === "all" ? listed : listed.difference(new Set(paths.values()))) {
      const id = vmIdOfNamespace(path) === undefined ? undefined : await this.#idAt(path);
      if (id !== undefined) paths.set(id, path);
    }
  }

  readonly #resolve = sharedRun(async () => {
    for (const [ip, lease] of Array.from(this.#unresolved)) {
      const id = await this.#idAt(lease.attachment.netns);
      const current = this.#unresolved.get(ip);
      if (current?.attachment.netns !== lease.attachment.netns) continue;
      this.#unresolved.delete(ip);
      if (id === undefined || id < 0) continue;
      this.#idOf.set(ip, id);
      this.#withNew.add(id);
      this.#byId.set(id, (this.#byId.get(id) ?? new Map<Ip, ContainerLease>()).set(ip, current));
    }
  });

  /** One unreadable path must not delay every VM. Its port counts as a VM's, which is the safer side. */
  #idAt(path: string): Promise<number | undefined> {
    return this.#namespaces.idOf(path).catch(() => undefined);
  }
}
