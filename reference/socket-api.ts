// The reference of the broker's socket API, from its table of routes.

import { MAX_BODY_BYTES } from "#api/contract.ts";
import { type RouteName, keysOf, routes } from "#broker/api/routes.ts";
import { code, table } from "./table.ts";

const MEANINGS: Readonly<Record<RouteName, string>> = {
  cni: "One CNI call, as `cocoon-ipam` forwards it. Use the plugin instead.",
  cniConfirm: "The plugin confirms that the runtime has received an ADD's result. Answers 204.",
  status: "The broker, its pool and its problems, as in `status -o json`.",
  settings: "`{settings}`: the `key`, `value` and `source` of each setting in force.",
  leases:
    "`{leases}`: every address that is not free, as in `leases -o json`. It can show a change that is not on disk yet.",
  address:
    "One address: its lease, route and recent events. With `look=1`, `usage` says whether it is in use.",
  forgetLease:
    "Releases a lease, unless the address is in use. With `sequence`, only that lease. `force=1` skips the check and quarantines the address.",
  labelGuest: "Names the VM that holds the address. An empty `vmID` removes the name.",
  reservations: "`{reservations}`, as in `reserve --list -o json`.",
  reserve:
    "Reserves an address for `mac`, `vm` or both, or for the VM names in `floating`. Without `ip`, the broker chooses.",
  unreserve: "Removes a reservation. A lease of the address stays.",
  vms: "`{vms}`: the `name`, `macs`, `addresses`, `floating` and `sources` of each VM record. On a node with policies also its own `policy`, if any, and `policyInForce`.",
  importHosts:
    "Imports `hosts`, each with two or three of `mac`, `ip` and `name`, as `vm import` does. Returns `{imported, hosts}`, with a `result` for each host. Refuses unknown keys.",
  setVm:
    "Replaces the given parts of a VM's record, as `vm set` does. It answers when the kernel enforces the `policy`; `warnings` say how the VM could avoid it. Refuses unknown keys.",
  removeVm: "Removes a VM's record and its reservations.",
  releaseVm: "Ends a VM's DHCP leases, as `vm release` does.",
  attachVm:
    "[Attaches](attach.md) the port to the VM, as `vm attach` does. The body is optional. Refuses unknown keys.",
  detachVmPort: "Takes the port off the bridge and ends its lease. Returns `{name, released}`.",
  detachVm: "The same for all ports of the VM, as `vm detach` does.",
  events:
    "A stream of [events](events.md) as server-sent events. `replay=0` leaves out the recent ones.",
  history:
    "`{holdings, events, truncated}` for an address, MAC or name in `subject`. `at` and `since` are times. `only` is `holdings` or `events`.",
  addBlock: "Adds a block to the pool, as `pool add` does. In a cluster, `subnet` is optional.",
  removeBlock:
    "Removes a block, or drains it while it is in use, as `pool remove` does. Refuses unknown keys.",
  fsck: "Compares the ledger with the node. `repair: true` corrects the differences.",
  health: "200 while the process responds.",
  ready:
    "200 once the broker serves; otherwise 503 with a `reason`. A proven clone answers 503. A full, drained or fenced node answers 200: see `/v1/status`.",
  metrics: "[Metrics](metrics.md) in the Prometheus text format.",
};

const keys = (names: readonly string[] = []): string => names.map(code).join(", ");

export function socketApiReference(): string {
  const rows = routes.map(({ method, path, name }) => [
    code(`${method} ${path}`),
    keys(keysOf(name).query),
    keys(keysOf(name).body),
    MEANINGS[name],
  ]);
  return `# The broker's socket API

The broker serves HTTP on the Unix socket \`/run/cocoon-net/broker.sock\`, which only root can open. The pools server has [its own API](api.md).

\`\`\`sh
curl --unix-socket /run/cocoon-net/broker.sock http://localhost/v1/leases
curl --unix-socket /run/cocoon-net/broker.sock http://localhost/v1/reservations -d '{"vm": "db-1", "ip": "10.77.100.50"}'
\`\`\`

${table(["route", "query", "JSON body", "meaning"], rows)}
## Requests and answers

- A body is one JSON object of at most ${MAX_BODY_BYTES / 2 ** 20} MiB.
- Letter case and separators in keys do not matter: \`dry_run\` means \`dryRun\`. \`address\` means \`ip\`.
- An unknown key is ignored. The answer names it in a \`Warning\` header and, unless it is a list or a stream, in \`warnings\`.
- Times are milliseconds since 1970. The commands print them in RFC 3339.
- An error is \`{code, message, details, hint}\`. [Errors](errors.md) lists each code with its HTTP status.
- Later releases only add routes and fields. Ignore fields that you do not know.
`;
}
