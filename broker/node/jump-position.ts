// Where the jump to our ACCEPT rules belongs in FORWARD: behind the host's rules, before its final catch-all.

/** The rules of a chain as iptables-save prints them, without `-A <chain>`. */
export type RulesOf = (chain: string) => readonly string[];

export interface HostChain {
  /** The built-in chain without our jumps and the Go version's rules. */
  readonly rules: readonly string[];
  readonly dropPolicy: boolean;
  /** How many of those rules precede our first jump. Undefined: there is no jump. */
  readonly jumpAt: number | undefined;
  readonly rulesOf: RulesOf;
}

export interface JumpPosition {
  /** How many of the host's rules precede the jump. */
  readonly index: number;
  /** A catch-all that was inserted before our jump. It stays there and stops all forwarding. */
  readonly blockedBy?: string;
  /** A drop rule behind the final catch-all. No packet reaches it, so it does not stop ours. */
  readonly unreachable?: string;
}

/** ufw fills this chain when its default for routed packets is `reject`. */
const UFW_REJECT = /^-j ufw6?-reject-forward$/;
/** These apply ufw's default. The first logs every packet that reaches it as blocked. */
const UFW_DEFAULT = /^-j ufw6?-(after-logging|reject|track)-forward$/;
/** Docker reserves this chain for the operator, so no rule in it is a default. */
const DOCKER_USER = "DOCKER-USER";

export function jumpPosition(chain: HostChain): JumpPosition {
  const { jumpAt, rulesOf } = chain;
  const rules = chain.rules.map(withoutComment);
  const catchAll = rules.findIndex((rule) => isCatchAll(rule, rulesOf));
  const isInserted = catchAll >= 0 && jumpAt !== undefined && catchAll < jumpAt;
  if (isInserted && !UFW_REJECT.test(rules[catchAll] ?? ""))
    return { index: jumpAt, blockedBy: chain.rules[catchAll] ?? "" };
  const end = catchAll < 0 ? rules.length : catchAll;
  const logsRefusals = catchAll >= 0 || chain.dropPolicy;
  const isDefault = (rule: string): boolean =>
    UFW_DEFAULT.test(rule) || (logsRefusals && logsEverything(rule));
  const last = rules.slice(0, end).findLastIndex((rule) => !isDefault(rule)) + 1;
  // Calico keeps an ACCEPT rule last. The order of two ACCEPT rules changes nothing, so the jump stays.
  const stays =
    jumpAt !== undefined &&
    jumpAt <= last &&
    rules.slice(jumpAt, last).every((rule) => rule.endsWith("-j ACCEPT"));
  const unreachable = chain.rules.find(
    (rule, at) => at > end && /\S -j (DROP|REJECT)( |$)/.test(withoutComment(rule)),
  );
  return { index: stays ? jumpAt : last, ...(unreachable === undefined ? {} : { unreachable }) };
}

const withoutComment = (rule: string): string =>
  rule.replaceAll(/-m comment --comment (?:"(?:\\.|[^"\\])*"|\S+) ?/g, "").trim();

const refusesEverything = (rule: string): boolean => /^-j (DROP|REJECT)( |$)/.test(rule);

const logsEverything = (rule: string): boolean =>
  /^(-m limit( --limit\S* \S+)* )?-j (LOG|NFLOG)( |$)/.test(rule);

/** Also a jump to a chain that only logs and then refuses. */
function isCatchAll(rule: string, rulesOf: RulesOf): boolean {
  if (refusesEverything(rule)) return true;
  const target = /^-[jg] (\S+)$/.exec(rule)?.[1];
  if (target === undefined || target === DOCKER_USER) return false;
  const first = rulesOf(target)
    .map(withoutComment)
    .find((inner) => !logsEverything(inner));
  return first !== undefined && refusesEverything(first);
}
