// The one schema of every setting: flag, variable, key, default, meaning and what counts as a value.

import * as z from "zod/mini";
import { PLATFORMS } from "#core/platforms.ts";
import {
  ipAddress,
  cidr,
  fileOnly,
  interfaceName,
  listOf,
  listenAddress,
  nodeCommands,
  offByDefault,
  path,
  numberOr,
  wholeNumber,
  plainName,
  setting,
} from "./value-kinds.ts";
import { dhcpSettings, dnsServer } from "./dhcp-settings.ts";
import { vmSettings } from "./vm-settings.ts";
import { clusterSettings } from "./cluster-settings.ts";
import { ipv6Settings } from "./ipv6-settings.ts";
import { kubernetesSettings } from "./kubernetes-settings.ts";
import { operatorSettings } from "./operator-settings.ts";
import { guardSettings } from "./guard-settings.ts";
import { policySettings } from "./policy-settings.ts";
import { serverSettings } from "./server-settings.ts";
import { webSettings } from "./web-settings.ts";

export const POOL_SIZE_LIMIT = 1 << 24;

const provisioning = ["init", "adopt"] as const;
const setUp = [...provisioning, "takeover"] as const;
const served = [...setUp, "daemon"] as const;

export const settings = {
  platform: setting(
    "text",
    "platform",
    z.optional(z.enum(PLATFORMS, `is not one of ${PLATFORMS.join(", ")}`)),
    {
      placeholder: "name",
      fallback: "from pool.json, else detected",
      meaning: "The cloud that the addresses come from; local: none.",
      usedBy: [...setUp, "daemon", "teardown", "doctor"],
    },
  ),
  nodeName: setting("text", "node-name", z.optional(plainName), {
    placeholder: "name",
    fallback: "from pool.json, else the host name",
    meaning:
      "The node's name, also used to name its cloud resources. teardown needs it if pool.json is lost.",
    usedBy: [...setUp, "daemon", "teardown"],
  }),
  subnet: setting("text", "subnet", z.optional(cidr), {
    placeholder: "cidr",
    fallback: "from pool.json, else from the cluster; without --store it must be given",
    meaning: "The block that this node's addresses are taken from.",
    usedBy: ["init", "adopt", "doctor"],
  }),
  poolSize: setting("number", "pool-size", z.optional(numberOr("auto", 1, POOL_SIZE_LIMIT)), {
    placeholder: "count|auto",
    fallback:
      "from pool.json, else 140 for init, 253 for adopt, the whole subnet for adopt --platform local",
    meaning:
      "How many addresses of the subnet the node may lease. With auto, the pool grows on demand (docs/growth.md).",
    usedBy: provisioning,
  }),
  gateway: setting("text", "gateway", z.optional(ipAddress), {
    placeholder: "ip",
    fallback: "from pool.json, else the first address of the subnet",
    meaning: "The bridge's address, which containers and VMs use as their default gateway.",
    usedBy: provisioning,
  }),
  primaryNic: setting("text", "primary-nic", z.optional(interfaceName), {
    placeholder: "nic",
    fallback: "from pool.json, else the interface of the default route",
    meaning: "The node's main network interface.",
    usedBy: provisioning,
  }),
  dns: setting("list", "dns", z._default(listOf(dnsServer), ["8.8.8.8", "1.1.1.1"]), {
    placeholder: "ip,...",
    fallback: "from pool.json, else 8.8.8.8,1.1.1.1",
    meaning: "DNS servers for DHCP clients; `host` stands for the host's upstream resolvers.",
    usedBy: served,
  }),
  stateDir: setting("text", "state-dir", z._default(path, "/var/lib/cocoon/net"), {
    placeholder: "path",
    meaning: "Folder of pool.json, the ledger and the node's other state.",
    usedBy: [...nodeCommands, "serve", "kubeconfig", "store"],
  }),
  leaseFile: setting("text", "lease-file", z.optional(path), {
    placeholder: "path",
    fallback: "leases.json in the state folder",
    meaning: "Copy of the leases as JSON, for people and for the Go version.",
    usedBy: ["takeover", "daemon", "status", "teardown", "fsck"],
  }),
  socket: setting("text", "socket", z._default(path, "/run/cocoon-net/broker.sock"), {
    placeholder: "path",
    meaning: "The broker's Unix socket (mode 0600).",
    usedBy: nodeCommands,
  }),
  ...vmSettings,
  bridge: setting("text", "bridge", z._default(interfaceName, "cni0"), {
    placeholder: "name",
    meaning: "The bridge that containers and VMs are plugged into.",
    usedBy: [...setUp, "daemon", "status", "teardown", "conflist", "doctor", "fsck"],
  }),
  cniConfDir: setting("text", "cni-conf-dir", z._default(path, "/etc/cni/net.d"), {
    placeholder: "path",
    meaning:
      "Folder that the conflists are written to. If unset, the containers' conflist goes to the folder that the runtime reads.",
    usedBy: [...setUp, "daemon", "teardown", "conflist", "doctor", "install"],
  }),
  cniBinDir: setting("text", "cni-bin-dir", z.optional(path), {
    placeholder: "path",
    fallback:
      "what the configuration of k3s, RKE2, containerd or CRI-O names, else /opt/cni/bin and /usr/lib/cni",
    meaning: "Folder of the CNI plugins.",
    usedBy: [...provisioning, "daemon", "conflist", "doctor", "install"],
  }),
  dropCidr: setting("list", "drop-cidr", z._default(listOf(cidr), []), {
    placeholder: "cidr",
    fallback: "from pool.json, else none",
    meaning:
      "Traffic forwarded from the bridge to this range is dropped; may be repeated. With an IPv6 range, a node without an IPv6 prefix accepts no IPv6 from the bridge.",
    usedBy: served,
  }),
  dropInternalAccess: setting("switch", "drop-internal-access", offByDefault, {
    fallback: "from pool.json, else false",
    meaning: "Traffic forwarded from the bridge to the node's own subnet is dropped.",
    usedBy: served,
  }),
  manageIptables: setting("switch", "manage-iptables", offByDefault, {
    fallback: "from pool.json, else false",
    meaning:
      "Lets the broker manage its iptables rules on an adopted node too; recorded in pool.json.",
    usedBy: ["adopt"],
  }),
  skipIptables: setting("switch", "skip-iptables", offByDefault, {
    meaning: "The broker leaves iptables alone, whatever pool.json says.",
    usedBy: ["daemon"],
  }),
  noMasqueradeCidr: setting("list", "no-masquerade-cidr", z._default(listOf(cidr), []), {
    placeholder: "cidr",
    meaning: "Traffic to this range keeps its source address; may be repeated.",
    usedBy: ["daemon"],
  }),
  ...ipv6Settings,
  ...guardSettings,
  ...policySettings,
  durability: setting(
    "text",
    "durability",
    z._default(z.enum(["sync", "relaxed"], "is not one of sync, relaxed"), "sync"),
    {
      placeholder: "mode",
      meaning:
        "sync: reply after the change is on disk. relaxed: reply at once, and flush within 100 ms.",
      usedBy: ["daemon"],
    },
  ),
  metricsAddr: setting("text", "metrics-addr", z._default(listenAddress, ":9092"), {
    placeholder: "address",
    meaning: "Where Prometheus metrics are served; empty disables.",
    usedBy: ["daemon"],
  }),
  logLevel: setting(
    "text",
    "log-level",
    z._default(
      z.enum(["debug", "info", "warn", "error"], "is not one of debug, info, warn, error"),
      "info",
    ),
    {
      placeholder: "level",
      meaning: "Least severe log line that is written to standard error.",
      usedBy: ["daemon", "serve"],
      synonyms: { trace: "debug", warning: "warn" },
    },
  ),
  caFile: setting("text", "ca-file", z.optional(path), {
    placeholder: "path",
    fallback: "none",
    meaning: "Additional trusted CAs (PEM), for a proxy or a private cloud endpoint.",
    usedBy: [...setUp, "status", "doctor", "teardown"],
  }),
  makeDefault: setting("switch", "make-default", offByDefault, {
    meaning:
      "Makes cocoon-net the container runtime's default network, even if another exists; recorded in pool.json.",
    usedBy: [...setUp, "conflist"],
  }),
  securityGroup: setting("list", "security-group", z._default(listOf(plainName), []), {
    placeholder: "id",
    meaning: "Security groups of the secondary interfaces (Volcengine); may be repeated.",
    usedBy: ["init"],
  }),
  authorizeVpcIngress: setting("switch", "authorize-vpc-ingress", offByDefault, {
    meaning: "Lets init add the missing security-group rule for VPC-internal traffic (Volcengine).",
    usedBy: ["init"],
  }),
  volcengineProject: setting("text", "volcengine-project", z.optional(plainName), {
    placeholder: "name",
    fallback: "the account's default project",
    meaning: "Project in which init creates secondary interfaces (Volcengine).",
    usedBy: ["init"],
  }),
  movable: setting("switch", "movable", offByDefault, {
    fallback: "from pool.json, else false",
    meaning:
      "Makes each address an alias range of its own, at most 150 an interface, so that it can move to another node (GKE; docs/migration.md).",
    usedBy: ["init", "takeover"],
  }),
  includeUntagged: setting("switch", "include-untagged", offByDefault, {
    meaning:
      "Also removes untagged resources that pool.json lists, such as the Go version's. On Volcengine, an interface's instance, subnet and name must match. On GKE, the alias's range and node must match.",
    usedBy: ["teardown"],
  }),
  ...operatorSettings,
  ...webSettings,
  ...clusterSettings,
  ...kubernetesSettings,
  ...serverSettings,
  dhcpLeaseSeconds: fileOnly(
    "number",
    "dhcp.leaseSeconds",
    z._default(wholeNumber(120, 31_536_000), 86_400),
    "Length of a VM's lease.",
  ),
  dhcpAllowRelay: fileOnly(
    "switch",
    "dhcp.allowRelay",
    offByDefault,
    "Answers requests that came through a DHCP relay on the bridge.",
  ),
  dhcpLeasesPerPort: fileOnly(
    "number",
    "dhcp.leasesPerPort",
    z._default(wholeNumber(0, 65_536), 32),
    "Address limit for each bridge port, including addresses that are cooling down; 0 means no limit.",
  ),
  dhcpDomain: fileOnly(
    "text",
    "dhcp.domain",
    z.optional(plainName),
    "Domain name for DHCP clients (option 15).",
    "none",
  ),
  dhcpSearch: fileOnly(
    "list",
    "dhcp.search",
    z._default(listOf(plainName), []),
    "Search list for DHCP clients (option 119).",
  ),
  dhcpNtp: fileOnly(
    "list",
    "dhcp.ntp",
    z._default(listOf(ipAddress), []),
    "Time servers for DHCP clients (option 42).",
  ),
  ...dhcpSettings,
} as const;

export type SettingName = keyof typeof settings;
/** What every setting came to, by its name in {@link settings}. */
export type SettingValues = {
  readonly [Name in SettingName]: z.infer<(typeof settings)[Name]["schema"]>;
};
