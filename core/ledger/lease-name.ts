// The name that a runtime or an operator gave to a lease's holder.

import type { Lease } from "./lease.ts";
import { vmNameOf } from "./vm.ts";

/** `namespace/pod`, or the VM's name. A guest cannot choose it. */
export function assignedNameOf(lease: Lease): string | undefined {
  const { podName, podNamespace = "default" } = lease.attachment ?? {};
  return podName === undefined ? vmNameOf(lease) : `${podNamespace}/${podName}`;
}
