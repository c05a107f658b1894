// What the error codes of Volcengine's API mean, each with the next step.

import { CallFault, type FaultTable, type Refusal } from "#provision/fault.ts";

const REACH =
  "check that this node reaches the API's endpoint, then run the command again; it finds out what was applied";
const RATE =
  "other callers have exhausted the account's rate limit; run the command again when they are done";

const table: FaultTable = [
  {
    kind: "throttled",
    words: /^(FlowLimitExceeded|AccountFlowLimitExceeded|Throttling|RequestLimitExceeded)/,
    hint: RATE,
  },
  {
    kind: "busy",
    words: /^Invalid\w*\.InvalidStatus /,
    hint: "another operation is changing it; run the command again",
  },
  {
    kind: "gone",
    words: /^Invalid\w*\.NotFound /,
    hint: "check that it exists in that region and belongs to the account of these credentials",
  },
  {
    kind: "elsewhere",
    words: /^\S*\.InstanceMismatch /,
    hint: "detach it by hand if it should be here, then run the command again",
  },
  {
    kind: "in-use",
    words: /^(\S*\.InUse |DependencyViolation)/,
    hint: "see what is still in it in the console, then run the command again",
  },
  {
    kind: "limit",
    words: /^LimitExceeded\.EnisPerInstance /,
    hint: "detach an interface that is not needed, use a larger instance type, or give a smaller --pool-size",
  },
  {
    kind: "limit",
    words: /^LimitExceeded\.PrivateIpsPerEni /,
    hint: "the instance type takes fewer addresses on an interface; use a larger one or give a smaller --pool-size",
  },
  {
    kind: "limit",
    words: /^QuotaExceeded\.Eni /,
    hint: "delete unused interfaces, or ask for a higher quota of interfaces in this region",
  },
  {
    kind: "limit",
    words: /^QuotaExceeded\.SecurityGroupIp /,
    hint: "every address counts in its security group: name another with --security-group, or ask for a higher quota",
  },
  {
    kind: "limit",
    words: /^QuotaExceeded\.EniSecurityGroup /,
    hint: "the security group has reached its quota of interfaces: name another with --security-group, or ask for a higher quota",
  },
  {
    kind: "limit",
    words: /^InsufficientIpInSubnet/,
    hint: "delete what uses the subnet's addresses (detached interfaces), or give a larger --subnet",
  },
  {
    kind: "limit",
    words: /^(LimitExceeded|QuotaExceeded)[. ]/,
    hint: "ask for a higher quota, or give a smaller --pool-size",
  },
  {
    kind: "denied",
    words: /^(Forbidden|AccessDenied|LackPolicy)/,
    hint: ({ call }) =>
      `allow ${call} to this user or role (packaging/volcengine-policy.json has what every init needs, docs/volcengine.md what --authorize-vpc-ingress needs besides)`,
  },
  {
    kind: "denied",
    words: /^InvalidTimestamp/,
    hint: "set this machine's clock (NTP): requests are valid for 15 minutes only",
  },
  {
    kind: "credentials",
    words:
      /^(SignatureDoesNotMatch|InvalidAccessKey|InvalidSecretToken|InvalidSecurityToken|InvalidCredential|InvalidAuthorization|ExpiredToken)/,
    hint: ({ source }) => `check the credentials from ${source}; temporary ones may have expired`,
  },
  {
    kind: "processing",
    words: /^IdempotentProcessing/,
    hint: "the cloud is still working on this request; run the command again",
  },
  { kind: "token-reused", words: /^IdempotentParameterMismatch/, hint: "run the command again" },
  {
    kind: "throttled",
    status: /^429$/,
    hint: RATE,
  },
  {
    // Without a code, or with one that speaks of the service itself.
    kind: "uncertain",
    words: /^( |InternalError|ServiceUnavailable|InternalServiceError|InternalServiceTimeout)/,
    hint: REACH,
  },
  { kind: "uncertain", status: /^5/, hint: REACH },
  { kind: "refused", hint: "see docs/volcengine.md for the requirements" },
];

export const volcengineFault = (refusal: Refusal): CallFault => new CallFault(table, refusal);

/** A subnet that was just made may not be known everywhere yet. */
export const isSubnetGone = (thrown: unknown): boolean =>
  thrown instanceof CallFault && thrown.reason === "InvalidSubnet.NotFound";
