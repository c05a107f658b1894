// The reference of error codes and of the differences that fsck reports.

import { errorStatus } from "#broker/api/error-status.ts";
import { exitCodeOf } from "#cli/exit-codes.ts";
import { type ErrorCode, errorCodes } from "#core/errors.ts";
import { differenceKinds } from "#core/fsck/difference.ts";
import { code, table } from "./table.ts";

const EXPLAINED: Readonly<Record<ErrorCode, readonly [meaning: string, next: string]>> = {
  "invalid-config": [
    "A flag, variable, config file or pool.json is invalid.",
    "Correct the value that the message names.",
  ],
  "invalid-request": [
    "A request to the API or a CNI call is malformed, too large or names no address.",
    "Send what the message asks for.",
  ],
  "invalid-network": [
    "A CNI configuration's ranges, routes or addresses contradict each other.",
    "Correct the conflist; `cocoon-net conflist` prints a valid one.",
  ],
  "unsupported-version": [
    "Two components have no version in common.",
    "Install matching versions; `cocoon-net doctor` lists the plugins'.",
  ],
  "pool-exhausted": [
    "The pool has no available address: none is free, cooling or leased to a VM that is gone.",
    "`cocoon-net status` names the command that enlarges the pool.",
  ],
  "address-unavailable": [
    "The address is in use, quarantined or outside the pool.",
    "`cocoon-net why <ip>` says which. Choose another address, or stop its holder.",
  ],
  "duplicate-attachment": [
    "With `strict`, the container's interface already has an address.",
    "Release it first (DEL), or leave `strict` out to get the same address again.",
  ],
  "stale-call": [
    "An ADD began before its container was released: it came too late.",
    "None: the runtime makes a new sandbox.",
  ],
  "attachment-unknown": [
    "CHECK or a confirmation names an attachment that holds nothing.",
    "The runtime repeats ADD.",
  ],
  "check-failed": [
    "CHECK found that ledger, result and route differ.",
    "`cocoon-net why <ip>`; the runtime recreates the sandbox.",
  ],
  "commit-failed": [
    "The ledger could not be written. Nothing was changed.",
    "Check the disk (`cocoon-net doctor`), then repeat.",
  ],
  "route-failed": [
    "The kernel refused a host route; the lease was undone.",
    "Check the bridge (`cocoon-net status`), then repeat.",
  ],
  "not-ready": [
    "The broker is not running, or not serving yet.",
    "`cocoon-net status` says why; start it.",
  ],
  "no-pool": [
    "The node has no address pool: there is no pool.json.",
    "Run `cocoon-net init` in a cloud, or `cocoon-net adopt`; then start the daemon.",
  ],
  overloaded: [
    "A named limit was reached: requests waiting, readers of events.",
    "Repeat after a moment.",
  ],
  "already-running": [
    "Another process owns this socket, state folder or embedded store.",
    "Stop it, or give this one another `--socket`, `--state-dir` or `--store`.",
  ],
  "foreign-bridge": ["Another program owns the bridge.", "Choose another with `--bridge`."],
  "permission-denied": [
    "A file, socket or system call is not allowed, or a request came from a web page.",
    "Run as root or under the shipped unit.",
  ],
  "unknown-lease": [
    "No lease matches the address or name.",
    "`cocoon-net leases` lists those in use.",
  ],
  "unknown-object": [
    "The server of pools and claims has no such object, or none that you may see.",
    "`cocoon-net get <kind>` lists the existing ones.",
  ],
  "object-in-use": [
    "The change conflicts with another object, or with a concurrent change.",
    "Delete the object that the message names, or read again and repeat.",
  ],
  "node-replaced": [
    "The cluster has forgotten or replaced this node. Another node may have its subnet.",
    "Stop its workloads, run `cocoon-net teardown`, and set the node up again.",
  ],
  "node-given-up": [
    "The cluster is reclaiming this node's subnet. The node allocates no new addresses.",
    "Wait a minute, as the reclaim may be cancelled. Then proceed as for `node-replaced`.",
  ],
  "not-confirmed": [
    "A destructive command was not confirmed. Nothing was changed.",
    "Confirm it, or pass `--yes`.",
  ],
  "unsupported-platform": [
    "No such platform, or none was found by its metadata server.",
    "Name it with `--platform`, or use `adopt --platform local`.",
  ],
  unsupported: ["The platform cannot do this.", "The hint names what can be done instead."],
  "cloud-unavailable": [
    "A cloud call failed or took too long. What was done is in the journal.",
    "Run the same command again to resume.",
  ],
  "cloud-denied": [
    "Credentials, scope or permission are missing; the message names which.",
    "Grant it (docs/gke.md, docs/volcengine.md), then run the command again.",
  ],
  "cloud-limit": [
    "A quota or limit of the cloud is reached.",
    "Free or raise what the message names, then run the command again.",
  ],
  "cloud-conflict": [
    "A cloud resource of another owner conflicts with the change.",
    "Follow the message: choose another range, or remove it by hand.",
  ],
  "provisioning-unfinished": [
    "`init` or `teardown` was interrupted, so the pool cannot be used.",
    "Run the same command again.",
  ],
  "store-unavailable": [
    "The central store does not answer; nothing was changed.",
    "`cocoon-net store check` says why; nodes go on serving without it.",
  ],
  "store-refused": [
    "The central store refuses writes: rights are missing, it is full, or it was restored from an older copy.",
    "Follow the message, then repeat.",
  ],
  "outcome-unknown": [
    "The central store did not acknowledge a change. The change may have been made.",
    "Repeat the command.",
  ],
  "system-failure": [
    "A system call failed for a reason that is none of the above.",
    "The message has the call and its subject; `cocoon-net doctor`.",
  ],
  internal: ["A fault of cocoon-net itself.", "Report it with the broker's log."],
};

export const errorsReference = (): string => `# Errors

Every error has one of these codes. The API returns \`{code, message, details, hint}\` with the HTTP status below.
A command prints the message and the hint, and exits with the code below. With \`--output json\` it prints that object to standard error.

${table(
  ["code", "status", "exit code", "what happened", "next step"],
  errorCodes.map((name) => [
    code(name),
    String(errorStatus[name]),
    String(exitCodeOf[name]),
    ...EXPLAINED[name],
  ]),
)}
## CNI codes

Codes 1 to 99 come from the CNI specification; higher codes are the plugin's own (\`broker/cni/failure.ts\`). The error's details
carry the hint. Without a broker, the plugin answers ADD, CHECK and GC with 11 (try again later) and STATUS with 50.
The broker answers STATUS with 50 while the ledger is unwritable or the bridge forwards nothing.

## Limits of the broker's API

A request beyond a limit gets an error that names the limit: 400 for the body, 414 for the URL, 431 for the header, 408 for a slow
request, and 503 with \`overloaded\` for connections, event readers and queues.

## Differences that fsck reports

${table(
  ["difference", "meaning", "what --repair does"],
  Object.entries(differenceKinds).map(([kind, words]) => [
    code(kind),
    words.meaning,
    "mending" in words
      ? words.mending
      : "nothing: see [troubleshooting](../troubleshooting.md#fsck-reports-a-difference)",
  ]),
)}`;
