// The table's rows for the VMs' network policies.

import { RETRIES, type Rows } from "./row.ts";

export const POLICY_PROBLEMS = {
  "path/policy": {
    why: "the policy {policy} does not allow it",
    advice: "add an entry to that policy, or give the VM another",
  },
  "policies/failed": {
    severity: "problem",
    what: "the VMs' policies cannot be written; the earlier rules stay, unless they were flushed",
    advice: RETRIES,
  },
  "policies/bridged": {
    what: "policies may not cover traffic between the guests of this node",
    advice: "use a kernel with CONFIG_NF_TABLES_BRIDGE",
  },
  "policies/unchecked": {
    severity: "problem",
    what: "a VM can leave its policy",
    why: "the MAC check is not in force, so a VM can send from another holder's address",
    advice: "turn guest-mac-check on and restart the broker",
  },
  "policies/resolver": {
    severity: "problem",
    what: "VMs with the policy {policy} cannot look up its domains",
    advice: "{hint}",
  },
  "policies/vanished": {
    what: "these VMs are closed: {vms}",
    why: "their policy {policy} is not defined",
    advice: "define it under policies and reload the broker, or give each VM another policy",
  },
  "policies/obstacle": {
    what: "the VM {name} can use only its own addresses",
    why: "it has a policy of its own, and {why}",
    advice: "to give it the node's default",
    run: "cocoon-net vm set {name} --policy=",
  },
  "policies/router": {
    what: "VMs with a restricting policy cannot reach {routed}",
    why: "dhcp.routes leads there through a router VM, and a policy needs the node as the router",
    advice: "remove the router from dhcp.routes, or give the VMs that need it the policy open",
  },
  "policies/old-prefix": {
    what: "the policy {policy} lists guests by an earlier IPv6 prefix",
    why: "guests now have addresses of {prefix}, which these entries do not cover: {entries}",
    advice: "renumber or remove these entries, and reload the broker",
  },
  "policies/unnamed": {
    what: "the VM at {ip} is closed",
    why: "Cocoon's daemon has not named it, and a record gives a policy to a name",
    advice: "start Cocoon's daemon, or give the VM's MAC to its record",
  },
} as const satisfies Rows;
