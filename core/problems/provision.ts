// The table's rows for what doctor finds in pool.json, on the uplinks and in the cloud. The label is the check's name.

import { RESTART, type Rows, SYMPTOMS } from "./row.ts";

const RIGHT_SUBNET =
  "if pool.json names the wrong subnet, run teardown, then init or adopt with the right --subnet";
const WRONG_SUBNET = { severity: "problem", what: SYMPTOMS.wrongSubnet } as const;
const UNREACHABLE = { severity: "problem", what: SYMPTOMS.unreachable } as const;
const NO_LEASE = { severity: "problem", what: SYMPTOMS.noLease } as const;
const FLUSH = "ip -4 address flush dev {nic}";

export const PROVISION_PROBLEMS = {
  "pool/missing": {
    severity: "problem",
    why: "{file} does not exist",
    advice: "in a cloud, run init; elsewhere",
    run: "cocoon-net adopt --platform local --subnet <cidr> --manage-iptables",
  },
  "pool/invalid": { severity: "problem", advice: "correct the file, or replace it with adopt" },
  "pool/in-use": {
    severity: "problem",
    why: "{subnet} holds {ip}, which is in use on {nic}",
    advice: "adopt with another --subnet",
  },
  "pool/left-out": { advice: "correct pool.json, then run", run: RESTART },
  "pool/unlisted": {
    why: "{subnet} has more than {limit} addresses and pool.json does not list them",
    advice: "fine here; the Go version cannot use this file",
  },
  "served pool": {
    ...WRONG_SUBNET,
    why: "the broker serves {served}, and pool.json says {recorded}",
    advice: `${RIGHT_SUBNET}; otherwise`,
    run: RESTART,
  },
  "bridge/length": {
    ...WRONG_SUBNET,
    why: "has {found}, and pool.json says {wanted}",
    advice: `restart the broker if pool.json is right; ${RIGHT_SUBNET}`,
  },
  "bridge/foreign": {
    ...NO_LEASE,
    why: "belongs to another program, or pool.json names another subnet: {found}",
    advice: `choose another name with --bridge; ${RIGHT_SUBNET}`,
  },
  "provisioning/interrupted": {
    ...NO_LEASE,
    why: "cocoon-net {command} was interrupted, so the pool cannot be used",
    advice: "it resumes where it stopped",
    run: "cocoon-net {command}",
  },
  "provisioning/degraded": {
    why: "less than asked for: {causes}",
    advice: "remove the cause, then run",
    run: "cocoon-net init",
  },
  "provisioning/unreadable": { severity: "problem", advice: "{hint}" },
  "nic/absent": {
    ...UNREACHABLE,
    why: "pool.json names it, and this machine has no such link",
    advice:
      "check in the cloud that its interface is attached; then run init again, or adopt on a hand-made node",
  },
  "nic/down": { ...UNREACHABLE, why: "is down", run: "ip link set {nic} up" },
  "nic/address": {
    ...UNREACHABLE,
    why: "has {addresses}: replies of VMs may leave through the wrong interface",
    advice: "keep DHCP clients away from it, and run",
    run: FLUSH,
  },
  "nic/managed": {
    what: SYMPTOMS.unreachable,
    why: "{managers} would give it an address",
    advice:
      "make it unmanaged there (on Volcengine, init writes the files), or end the client; then",
    run: FLUSH,
  },
  "guest agent/unreadable": {
    what: SYMPTOMS.unreachable,
    why: "its local routes could not be read",
    run: "apt-get install iproute2",
  },
  "guest agent/route": {
    ...UNREACHABLE,
    why: "its local route {route} swallows the VMs' packets",
    advice: "a running broker removes it whenever it appears; by hand",
    run: "ip route del local {route} table local proto 66",
  },
  "guest agent/aliases": {
    what: SYMPTOMS.unreachable,
    why: "it makes a local route for each alias range: ip_aliases is not off in /etc/default/instance_configs.cfg",
    advice: "init switches it off; by hand, set [IpForwarding] ip_aliases = false there, then run",
    run: "systemctl restart {unit}",
  },
  "init/warned": { run: "cocoon-net init --platform {platform} --subnet {subnet} --dry-run" },
  "init/unread": { why: "the cloud could not be read: {cause}", advice: "{hint}" },
  "init/range": { severity: "problem", what: SYMPTOMS.rangeTooSmall, advice: "{hint}" },
  "init/refused": { severity: "problem", advice: "{hint}" },
  cloud: { severity: "problem", advice: "{hint}" },
  "cloud/unread": {
    why: "{platform} could not be read: {cause}",
    advice:
      "give this command credentials with read access (docs/{platform}.md), or leave the cloud out with --no-cloud",
  },
  "cloud subnet": { ...WRONG_SUBNET, advice: `{hint}; ${RIGHT_SUBNET}` },
  "secondary range": { severity: "problem", what: SYMPTOMS.rangeTooSmall, advice: "{hint}" },
  "cloud link": { ...UNREACHABLE, advice: "{hint}" },
  "security group": { severity: "problem", what: SYMPTOMS.acrossHosts, advice: "{hint}" },
  "security group/unread": {
    what: SYMPTOMS.acrossHosts,
    why: "its ingress rules for the VPC could not be checked",
    advice:
      "look for this ingress rule in the security groups of the node's interfaces: policy accept, protocol all, ports -1/-1, source {source}; and for no rule with policy drop before it",
  },
  "detached interfaces": { what: SYMPTOMS.noRoom, advice: "{hint}" },
  "cloud guest agent": { what: SYMPTOMS.unreachable, advice: "{hint}" },
} as const satisfies Rows;
