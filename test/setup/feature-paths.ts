// The system test files that `make test` runs: one real path through each feature. `make test-slow` runs all others.

/** Names are paths below test/, without `.test.ts`. All of test/conformance runs too. */
export const FEATURE_PATHS: Readonly<Record<string, readonly string[]>> = {
  "VMs by DHCP": ["e2e/guests", "e2e/dhcp-options"],
  "vm attach": ["e2e/vm-attach"],
  "short-lived VMs on a wrapped pool": ["torture/short-lived/short"],
  "pods and containers": ["e2e/containers"],
  "guards and isolation": ["e2e/source-check", "e2e/isolation"],
  "network policies": ["e2e/policy/managers", "e2e/policy/domains"],
  "static and floating addresses, import": ["e2e/vm-records", "e2e/vm-import"],
  "the Cocoon stack": ["e2e/cocoon-stack"],
  "further blocks": ["e2e/blocks"],
  "commands, why, fsck and backup": ["e2e/commands", "e2e/why", "e2e/fsck", "e2e/backup"],
  "doctor --traffic": ["e2e/cut-off", "e2e/both-ends"],
  "repair of the node, rogue DHCP servers": ["e2e/drift", "e2e/rogue"],
  "crashes and durability": ["crash/under-load", "durability/strace"],
  IPv6: ["e2e/ipv6-node", "e2e/ipv6-vms", "e2e/ipv6-prefixes"],
  "routes and names between nodes": ["e2e/peer-routes", "e2e/cluster-names"],
  "moves, and a dead host": ["e2e/local-moves", "e2e/dead-host"],
  "Kubernetes nodes": ["e2e/dual-stack-node"],
  "clouds and growth": ["cloud-e2e/journey", "cloud-e2e/growth"],
  "pools and claims": ["packaging/serve-unit"],
  "the web page and metrics": ["web/node-page", "e2e/dashboard"],
  installation: ["packaging/install-page"],
  upgrades: ["upgrade/ledger", "go-version/back-and-forth"],
};
