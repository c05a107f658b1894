// Settings of a broker that runs as a pod of a Kubernetes node.

import * as z from "zod/mini";
import { offByDefault, setting } from "./value-kinds.ts";

export const kubernetesSettings = {
  kubernetes: setting("switch", "kubernetes", offByDefault, {
    meaning:
      "Set the node up from its Node object, using the pod's service account (docs/kubernetes.md).",
    usedBy: ["daemon"],
  }),
  rangeCheck: setting("switch", "range-check", z._default(z.boolean(), true), {
    meaning:
      "With --kubernetes, take a podCIDR only when no other machine on the link still has its gateway address.",
    usedBy: ["daemon"],
  }),
  kubernetesIpv6: setting("switch", "kubernetes-ipv6", z.optional(z.boolean()), {
    fallback: "true, except on a node that was set up before 0.3.0",
    meaning: "With --kubernetes, pods and VMs also get an address of the Node's IPv6 podCIDR.",
    usedBy: ["daemon"],
  }),
  bootGate: setting("switch", "boot-gate", z._default(z.boolean(), true), {
    meaning:
      "With --kubernetes, keep a rebooted node NotReady until the broker serves. Nodes with Cocoon get no gate.",
    usedBy: ["daemon"],
  }),
  vmsOnly: setting("switch", "vms-only", offByDefault, {
    meaning:
      "Leave pods to the cluster's own network. Only the VMs' conflist is written, once another sorts before it.",
    usedBy: ["init", "adopt", "takeover", "daemon", "conflist", "doctor"],
  }),
} as const;
