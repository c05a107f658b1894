// The table's rows for the holders of addresses, the lease files and the CNI configurations.

import { RESTART, RETRIES, type Rows } from "./row.ts";

const MAKE_DEFAULT = "cocoon-net conflist --make-default";

export const BRIDGE_PROBLEMS = {
  found: { what: "Addresses are in use by unknown holders", run: "cocoon-net leases unknown" },
  "found/pods": {
    what: "Pods that the broker has no record of, such as an earlier network's, use addresses",
    advice: "no action is needed; each address returns to the pool after its pod has gone",
  },
  strangers: {
    what: "Another program uses addresses of the pool",
    run: "cocoon-net leases --state quarantined",
  },
  import: {
    what: "The lease file contradicted the ledger",
    advice: "check the holders of those addresses; to clear this warning",
    run: RESTART,
  },
  "leases.json": {
    what: "The lease file has invalid entries",
    advice: "the broker writes the file anew from its ledger; to clear this warning",
    run: RESTART,
  },
  "go-leases": {
    what: "The Go version's lease file cannot be imported",
    advice: "correct or remove that file, and restart the broker",
  },
  "duplicate-address": {
    severity: "problem",
    what: "Several ports use {ip}",
    why: "the ports {ports} have this address",
    advice: "restart the pod or VM that did not get it from the broker; to see the one that did",
    run: "cocoon-net why {ip}",
  },
  "many-addresses": {
    what: "Addresses behind the port {port} can be allocated a second time",
    why: "the port answers ARP for more addresses of the pool than the broker keeps back",
    advice:
      "give the machines behind it reservations or addresses outside the pool, and turn off their proxy ARP",
  },
  "other-allocator": {
    what: "Another allocator gives out addresses on {bridge}",
    why: "the network {network} in {file} does not know the broker's leases",
    advice: "stop the program that installs that file, and then remove the file",
  },
  "earlier-network": {
    severity: "problem",
    what: "New pods do not get their network from cocoon-net",
    why: "the runtime takes the first file, {file}, with the network {network}",
    advice:
      "stop the program that installs that file, and then remove the file; if the pods should use that network, set vms-only",
  },
  namespaces: { what: "Some containers cannot be checked", advice: RETRIES },
  reconciler: { what: "Addresses of deleted containers may stay leased", advice: RETRIES },
  spool: { what: "Spooled releases cannot be applied", advice: RETRIES },
  "control-socket": {
    what: "vk-cocoon cannot release leases",
    advice: "{hint}; then run",
    run: RESTART,
  },
  "cocoon-daemon": {
    what: "VM names cannot be read from {socket}",
    advice: "restart cocoon daemon",
  },
  conflist: {
    what: "The CNI configuration cannot be written",
    advice: "fix the cause, then run",
    run: "cocoon-net conflist --write",
  },
  "default network": { what: "Pods use another network by default", run: MAKE_DEFAULT },
  "default network/vms-only": {
    what: "The setting vms-only has no effect",
    why: "{file} is still the first network in {folder}",
    advice: "install the pods' network, and then remove that file",
  },
  "guest conflist/first": {
    what: "The VMs' conflist is not kept up to date",
    why: "it would be the first network in {folder}, and pods would get no address",
    advice:
      "wait for the pods' network to be installed, or give its file a name that sorts before 30-",
  },
  "guest conflist/withheld": {
    what: "{guestFile} is not written, so Cocoon cannot start VMs on {guestNetwork}",
    why: "it would replace {network} ({file}) as the container runtime's default network, and it gives containers no address",
    advice:
      "to keep {network} as the default, rename {file} so that it sorts before 29-; to replace it",
    run: MAKE_DEFAULT,
  },
} as const satisfies Rows;
