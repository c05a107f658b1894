// Follows a problem's remedy as an operator would: finds it in the output, runs the printed line, and checks the result.

import { dirname } from "node:path";
import { expect } from "vitest";
import type { Row } from "#core/problems/row.ts";
import { PROBLEMS, type ProblemKey } from "#core/problems/table.ts";
import { type BrokerProcess, COCOON_NET } from "./broker-process.ts";
import type { Node } from "./node.ts";
import type { ServingNode } from "./serving-node.ts";
import { waitFor } from "./wait-for.ts";

export type RemedyNode = Pick<Node, "namespace" | "env" | "tryCocoonNet"> &
  Partial<Pick<ServingNode, "broker" | "status">>;

/** An entry of `status`, `doctor`, `store check` or a page, as JSON. */
export interface Shown {
  readonly why?: string;
  readonly detail?: string;
  readonly next?: string;
  readonly remedy?: string;
  readonly commands?: readonly (readonly string[])[] | undefined;
}

export interface Following {
  /** The arguments of the command that lists the problem, or a function that does. The broker's status when absent. */
  readonly from?: string | (() => Promise<readonly Shown[]>);
  /** The problem's code or check, where several rows print the same remedy. */
  readonly code?: string;
  /** Does what the advice before the command asks for. */
  readonly first?: () => Promise<unknown>;
  /** The operator's values for words like `<cidr>`. */
  readonly blanks?: Readonly<Record<string, string>>;
  /** The command must print this cause. When absent, the command must end the problem. */
  readonly shows?: string | RegExp;
  /** For a command that prints until it is stopped: makes the cause happen again. */
  readonly provoke?: () => Promise<unknown>;
  /** The command asks on a terminal, and the operator agrees. */
  readonly confirms?: true;
  /** Firewall rules that the command may remove, and addresses whose lease it may end. */
  readonly mayRemove?: RegExp;
  /** Runs one command in the place of the node's shell, and returns its output. */
  readonly shell?: (command: string) => Promise<string>;
}

const patternOf = (template: string): string =>
  template
    .split(/\{\w+\}/)
    .map((text) => text.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`))
    .join(".*?");

/** Returns the line that was run. `test/remedy-table.test.ts` looks for a call with each key whose row has a command. */
export async function followRemedy(
  node: RemedyNode,
  key: ProblemKey,
  following: Following = {},
): Promise<string> {
  const { blanks = {}, shows, mayRemove } = following;
  const find = finderOf(node, key, following);
  const until = <Value>(condition: () => Promise<Value>, what: string) =>
    waitFor(condition, { what }).catch(async (cause: unknown) => {
      const listed = await listOf(node, following).catch(String);
      throw new Error(`${String(cause)}; listed: ${JSON.stringify(listed)}`, { cause });
    });
  let line = await until(find, `the problem ${key}`);
  for (const [blank, value] of Object.entries(blanks)) line = line.replace(blank, value);
  await following.first?.();
  const before = await untouched(node);
  let output = "";
  for (const command of line.split(" && "))
    output += await (following.shell?.(command) ?? runPrinted(node, command, following));
  if (shows === undefined)
    await until(async () => (await find()) === undefined, `${line} to end ${key}`);
  else expect(output, line).toMatch(shows);
  const kept = before.filter((one) => mayRemove?.test(one) !== true);
  expect(await untouched(node), `rules and leases after ${line}`).toEqual(
    expect.arrayContaining(kept),
  );
  return line;
}

async function listOf(node: RemedyNode, { from }: Following): Promise<readonly Shown[]> {
  if (typeof from === "function") return from();
  if (from === undefined && node.status !== undefined) return (await node.status()).problems ?? [];
  const words = (from ?? "status --no-cloud").split(" ");
  const { stdout, stderr } = await node.tryCocoonNet(...words, "-o", "json");
  if (stdout === "") throw new Error(`${from} printed nothing: ${stderr}`);
  const answer = JSON.parse(stdout);
  const entries: readonly Shown[] = answer.problems ?? answer;
  return entries.filter(({ remedy }) => remedy !== "");
}

/** Finds the commands of an entry that has the row's cause and remedy. */
function finderOf(node: RemedyNode, key: ProblemKey, following: Following) {
  const { code } = following;
  const { what = "", why = "", advice, run = "" }: Row = PROBLEMS[key];
  const lead = advice === undefined ? "" : `${patternOf(advice)}: `;
  const remedy = new RegExp(`^(?:on the node: )?${lead}(${patternOf(run)})$`);
  // Doctor may choose another symptom for the same cause.
  const texts = [why || what].map((text) => new RegExp(patternOf(text)));
  return async (): Promise<string | undefined> => {
    for (const entry of await listOf(node, following)) {
      const values = Object.values(entry);
      const line = remedy.exec(entry.next ?? entry.remedy ?? "")?.[1];
      if (line === undefined || (code !== undefined && !values.includes(code))) continue;
      if (!texts.every((text) => text.test(values.join("\n")))) continue;
      expect(entry.commands, line).toHaveLength(line.split(" && ").length);
      return line;
    }
    return undefined;
  };
}

async function runPrinted(node: RemedyNode, command: string, following: Following) {
  const { shows, provoke, confirms } = following;
  if (/^(systemctl|journalctl) /.test(command)) return asSystemd(node.broker, command);
  const env = { ...node.env, PATH: `${dirname(COCOON_NET)}:${process.env["PATH"]}` };
  if (provoke !== undefined) {
    await using running = node.namespace.spawn(["sh", "-c", `exec ${command}`], { env });
    const isShown = async () => (await provoke(), running.stdout().match(shows ?? "") !== null);
    await waitFor(isShown, { what: `${command} to show the cause` });
    return running.stdout();
  }
  const { code, stdout, stderr } = await node.namespace.attempt(
    confirms ? ["script", "-qec", command, "/dev/null"] : ["sh", "-c", command],
    { env, input: confirms ? "y\n" : "" },
  );
  // A command that shows a fault may exit with the code of that fault, but not with that of a usage error.
  if (shows === undefined ? code !== 0 : /^error: |not found$/m.test(stderr))
    throw new Error(`${command} ended with ${code}:\n${stdout}${stderr}`);
  return stdout + stderr;
}

/** What systemd does with the shipped unit. `make test-systemd` runs the real one. */
async function asSystemd(broker: BrokerProcess | undefined, command: string): Promise<string> {
  if (broker === undefined) throw new Error(`${command} needs a broker`);
  const isRunning = broker.ended() === undefined;
  switch (command) {
    case "journalctl -u cocoon-net -p warning":
      return (broker.logs().match(/^.*\b(warn|error|fatal)\b.*$/gim) ?? []).join("\n");
    case "systemctl reload cocoon-net":
      process.kill(broker.pid(), "SIGHUP");
      return "";
    case "systemctl restart cocoon-net":
      // systemd also sends SIGCONT.
      if (isRunning) process.kill(broker.pid(), "SIGCONT");
      await broker.stop();
      await broker.start();
      return "";
    case "systemctl stop cocoon-net":
      await broker.stop();
      return "";
    case "systemctl enable --now cocoon-net":
      if (!isRunning) await broker.start();
      return "";
    default:
      throw new Error(`no stand-in for ${command}`);
  }
}

/** The operator's firewall rules, and the addresses that guests hold. */
async function untouched(node: RemedyNode): Promise<string[]> {
  const { stdout } = await node.namespace.attempt(["nft", "-s", "list", "ruleset"]);
  const rules = stdout
    .split(/^(?=table )/m)
    .filter((table) => !/^table \S+ cocoon-net/.test(table))
    .flatMap((table) => table.replaceAll(/^\tchain COCOON-NET.*?^\t\}/gms, "").split("\n"))
    .filter((rule) => rule.startsWith("\t\t") && !/COCOON-NET|^\t\ttype /.test(rule));
  const routes = await node.namespace.exec(["ip", "-4", "route", "show", "scope", "link"]);
  return [...rules, ...(routes.match(/^[\d.]+ dev \S+/gm) ?? [])];
}
