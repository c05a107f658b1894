// Finds the CNI leases behind a veth by the kernel's number for its peer's namespace. No lookup walks over all leases.

import type { Ip } from "#core/address/address.ts";
import type { ContainerLease, Lease } from "#core/ledger/lease.ts";
import { sharedRun } from "#core/shared-run.ts";

/** The kernel's number for the namespace at that path. Negative or undefined if no link leads there. */
export type NamespaceId = (path: string) => Promise<number | undefined>;

export class ContainerIndex {
  readonly #namespaceId: NamespaceId;
  /** Namespaces are opened only when somebody asks, so that an ADD costs nothing here. */
  readonly #unresolved = new Map<Ip, ContainerLease>();
  readonly #idOf = new Map<Ip, number>();
  readonly #byId = new Map<number, Map<Ip, ContainerLease>>();

  constructor(namespaceId: NamespaceId) {
    this.#namespaceId = namespaceId;
  }

  /** Takes the address's new record. */
  set(ip: Ip, lease: Lease | undefined): void {
    const id = this.#idOf.get(ip);
    if (id !== undefined) {
      this.#idOf.delete(ip);
      this.#byId.get(id)?.delete(ip);
      if (this.#byId.get(id)?.size === 0) this.#byId.delete(id);
    }
    if (lease?.attachment === undefined) this.#unresolved.delete(ip);
    else this.#unresolved.set(ip, lease);
  }

  /** False if {@link behind} is certain to find nothing. */
  mayHave(id: number): boolean {
    return this.#unresolved.size > 0 || this.#byId.has(id);
  }

  async behind(id: number): Promise<readonly ContainerLease[]> {
    await this.#resolve();
    const found: ContainerLease[] = [];
    // The kernel reuses the number of a deleted namespace, whose lease may still exist.
    for (const lease of this.#byId.get(id)?.values() ?? [])
      if ((await this.#idAt(lease)) === id) found.push(lease);
    return found;
  }

  readonly #resolve = sharedRun(async () => {
    for (const [ip, lease] of Array.from(this.#unresolved)) {
      const id = await this.#idAt(lease);
      const current = this.#unresolved.get(ip);
      if (current?.attachment.netns !== lease.attachment.netns) continue;
      this.#unresolved.delete(ip);
      if (id === undefined || id < 0) continue;
      this.#idOf.set(ip, id);
      this.#byId.set(id, (this.#byId.get(id) ?? new Map<Ip, ContainerLease>()).set(ip, current));
    }
  });

  /** One unreadable path must not delay every VM. Its port counts as a VM's, which is the safer side. */
  #idAt({ attachment }: ContainerLease): Promise<number | undefined> {
    return this.#namespaceId(attachment.netns).catch(() => undefined);
  }
}
