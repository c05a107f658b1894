// The shape of a row in the table of problems, and how facts fill its text and its command.

import { shellWord } from "#core/shell-word.ts";

/** Each text may name facts in braces, such as `{port}`. */
export interface Row {
  /** A warning when absent. A problem makes `doctor` fail. */
  readonly severity?: "problem";
  /** What people notice. */
  readonly what?: string;
  /** The cause. When absent, the fact `why` is the cause. */
  readonly why?: string;
  /** What a person must do or decide. It names no command, and is printed before `run`. */
  readonly advice?: string;
  /** Commands, joined by `&&`. The operator replaces a word like `<cidr>`. A test must run them. */
  readonly run?: string;
}
export type Rows = Readonly<Record<string, Row>>;

export interface Remedy {
  /** The remedy as it is printed: the advice, then the commands as one line of a POSIX shell. */
  readonly next: string;
  /** Each command with its arguments. An empty list marks advice. */
  readonly commands: string[][];
}

export interface Report extends Remedy {
  readonly severity: "problem" | "warning";
  readonly what: string;
  readonly why: string;
}

/** A list fills several arguments of a command. */
export type Fact = string | number | readonly string[];
type Facts = Readonly<Record<string, Fact | undefined>>;

export const RESTART = "systemctl restart cocoon-net";
export const RELOAD = "systemctl reload cocoon-net";
export const START = "systemctl enable --now cocoon-net";
export const RETRIES = "remove that cause; the broker tries again by itself";
export const CHECK_DISK = "check that the state folder's disk has space and is writable";

/** What people complain of. */
export const SYMPTOMS = {
  acrossHosts: "VMs answer on their own host, and not from other hosts",
  noLease: "VMs get no DHCP lease",
  unreachable: "VMs have an address, and cannot be reached from other hosts",
  wrongSubnet: "VMs get addresses of the wrong subnet, or none",
  noRoom: "init ends with InsufficientIpInSubnet, or with fewer addresses than asked for",
  rangeTooSmall: "init refuses --subnet: the secondary range does not cover it",
} as const;

export const fill = (text: string, facts: Facts): string =>
  text.replaceAll(/\{(\w+)\}/g, (_, name: string) => [facts[name] ?? []].flat().join(", "));

export function fillRemedy({ advice = "", run }: Row, facts: Facts): Remedy {
  const commands = (run?.split(" && ") ?? []).map((command) =>
    command.split(" ").flatMap((word) => argumentsOf(word, facts)),
  );
  const line = commands.map((words) => words.map(({ shown }) => shown).join(" ")).join(" && ");
  return {
    next: [fill(advice, facts), line].filter((part) => part !== "").join(": "),
    commands: commands.map((words) => words.map(({ value }) => value)),
  };
}

/** A fact is a user's text, so it is quoted for the shell and never split. */
function argumentsOf(word: string, facts: Facts): { value: string; shown: string }[] {
  if (!word.includes("{")) return [{ value: word, shown: word }];
  const whole = facts[word.slice(1, -1)];
  const values = typeof whole === "object" ? whole : [fill(word, facts)];
  return values.map((value) => ({ value, shown: shellWord(value) }));
}

/** One remedy that runs the commands of all, after the advice of the first. */
export function joinRemedies([first, ...more]: readonly [Remedy, ...Remedy[]]): Remedy {
  const added = more.flatMap(({ commands }) => commands);
  const lines = added.map((words) => words.map(shellWord).join(" "));
  return { next: [first.next, ...lines].join(" && "), commands: [...first.commands, ...added] };
}

/** The commands for another kind of host, such as a pod. `rewrite` must only replace commands without quoted arguments. */
export const rewriteCommands = (
  commands: readonly string[][],
  rewrite: (text: string) => string,
): string[][] =>
  commands.map((words) => {
    const line = words.join(" ");
    return rewrite(line) === line ? words : rewrite(line).split(" ");
  });
