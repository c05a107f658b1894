// What Compute Engine's refusals mean, each with the next step.

import { CallFault, type FaultTable, type Refusal } from "#provision/fault.ts";

const AGAIN = "run the command again to resume";
const OTHERS = "find out what else changes this node in the cloud, then run the command again";

const table: FaultTable = [
  {
    kind: "throttled",
    status: /^(403|429)$/,
    words: /rateLimitExceeded|RATE_LIMIT_EXCEEDED|quota metric .* per minute/,
    hint: "the project's rate quota is used up; wait a minute, then run the command again",
  },
  { kind: "throttled", status: /^429$/, hint: AGAIN },
  {
    kind: "uncertain",
    status: /^0$/,
    hint: `check that this node reaches the Compute Engine API (Private Google Access, DNS, proxies), then ${AGAIN}`,
  },
  { kind: "uncertain", status: /^(408|5..)$/, hint: AGAIN },
  {
    kind: "busy",
    words:
      /resourceNotReady|operationInProgress|CONCURRENT_OPERATIONS_QUOTA_EXCEEDED|RESOURCE_NOT_READY|INTERNAL_ERROR|BACKEND_ERROR|RESOURCE_OPERATION_RATE/,
    hint: AGAIN,
  },
  {
    kind: "limit",
    words: /QUOTA_EXCEEDED|quotaExceeded|limitExceeded/i,
    hint: "raise the quota that the message names (docs/reference/gke.md, limits), then run the command again",
  },
  {
    kind: "in-use",
    words: /IP_IN_USE_BY_ANOTHER_RESOURCE|already being used by another resource/,
    hint: "choose another --subnet, or free the range on the instance that has it",
  },
  { kind: "stale", words: /CONDITION_NOT_MET|conditionNotMet|fingerprint/i, hint: OTHERS },
  { kind: "stale", status: /^(409|412)$/, hint: OTHERS },
  {
    kind: "denied",
    words: /SCOPE_INSUFFICIENT|insufficientPermissions/,
    hint: "give the node the OAuth scope cloud-platform or compute (docs/gke.md); changing it needs the VM to be stopped",
  },
  {
    kind: "credentials",
    status: /^401$/,
    hint: "check the node's service account and the clock, or GOOGLE_APPLICATION_CREDENTIALS",
  },
  {
    kind: "denied",
    status: /^403$/,
    hint: "grant it to the node's service account: packaging/gke-role.yaml has all that is needed; a grant takes some minutes to arrive",
  },
  {
    kind: "gone",
    status: /^404$/,
    hint: "see whether it was deleted or recreated; a Shared VPC's subnetwork also needs compute.subnetworks.get in the host project",
  },
  {
    kind: "refused",
    hint: "the cloud refuses the change: choose ranges that fit the network (docs/gke.md, address plan)",
  },
];

export const gkeFault = (refusal: Refusal): CallFault => new CallFault(table, refusal);

/** No answer, or one that cannot be understood. */
export const noAnswer = (call: string, message: string, cause?: unknown): CallFault =>
  gkeFault({ call, status: 0, reason: "", message, cause });
