// The table's rows for Kubernetes: the API server, the Node's range and the kubelet.

import { CHECK_DISK, type Rows } from "./row.ts";

export const KUBERNETES_PROBLEMS = {
  "kubernetes.json": {
    what: "The record of the node's range cannot be written",
    advice: CHECK_DISK,
  },
  "kubernetes-api": { what: "Routes to other nodes are not updated", advice: "{hint}" },
  "kubernetes-node": { severity: "problem", what: "{what}", advice: "{advice}" },
  "kubernetes-range": {
    what: "The broker cannot check whether another machine uses {subnet}",
    advice: "{hint}",
  },
  "network-unavailable": {
    severity: "problem",
    what: "Kubernetes schedules no pods on this node",
    why: "the Node {node} has the condition NetworkUnavailable (reason: {reason}), and cocoon-net may only read Nodes",
    advice: "if an earlier network left the condition, clear it",
    run: "kubectl patch node {node} --subresource=status --patch {patch}",
  },
  "kubelet/max-pods": {
    what: "Kubernetes may schedule pods here that get no address",
    why: "the kubelet's maxPods is {maxPods}, and the pool has {poolSize} addresses",
    advice: "set the kubelet's maxPods to {poolSize} or less, and leave room for VMs",
  },
  "kubelet/dual-stack": {
    what: "Pods get IPv4 only",
    why: "the node is dual-stack, and its pool has no IPv6 range",
    advice: "set ipv6-prefix, or give Services of these pods ipFamilies: [IPv4]",
  },
  "kubernetes-ipv6/off": {
    what: "Pods get IPv4 only",
    why: "the Node has the IPv6 podCIDR {range}, and an upgrade does not turn IPv6 on",
    advice:
      "set kubernetes-ipv6 to true or false in the ConfigMap cocoon-net, and restart the DaemonSet (docs/kubernetes.md)",
  },
  "ipv6-podcidr": {
    severity: "problem",
    what: "Pods and VMs get no address of the Node's IPv6 podCIDR",
    advice: "{hint}",
  },
} as const satisfies Rows;
