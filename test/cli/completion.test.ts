// Completion in real shells: keys are typed, the shell asks the real command, and what it makes of the line is run.

import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { candidatesFor } from "#cli/completion/candidates.ts";
import { processContext } from "#cli/context.ts";
import { everyCommand, fullName } from "#cli/named-command.ts";
import { buildProgram } from "#cli/program.ts";
import { fakeBroker, guest, lease } from "#test/api/fake-handlers.ts";
import { attempt, run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { MAIN, runCommand } from "./run-command.ts";

const shells = ["bash", "zsh", "fish"] as const;
const undo = new AsyncDisposableStack();
let folder: string;
let env: Record<string, string>;
const scriptOf = (shell: string) => join(folder, `completion.${shell}`);

beforeAll(async () => {
  folder = undo.use(await temporaryFolder()).path;
  const { socket } = undo.use(await fakeBroker());
  await mkdir(join(folder, "files/only-this"), { recursive: true });
  for (const shell of shells) {
    const { code, out, err } = await runCommand(["completion", shell]);
    expect([code, err]).toEqual([0, ""]);
    await writeFile(scriptOf(shell), out);
  }
  // Answers the shells as the real command does; run by itself it shows what it was given.
  const command = `#!/bin/sh
if [ "$1" = __complete ]; then COCOON_NET_SOCKET=${socket} exec ${process.execPath} ${MAIN} "$@"; fi
printf 'ran<%s>\\n' "$*"
`;
  await writeFile(join(folder, "cocoon-net"), command, { mode: 0o755 });
  env = { PATH: `${folder}:/usr/bin:/bin`, TERM: "dumb" };
});
afterAll(() => undo.disposeAsync());

/** What was typed, keys as they are, and what ran. */
const lines = (): readonly (readonly [typed: string, ran: string])[] => [
  ["sta\t--out\tjs\t", "status --output json"],
  ["get proxyi\t-o yaml", "get proxyippools -o yaml"],
  [`doctor --state-dir ${folder}/files/on\t`, `doctor --state-dir ${folder}/files/only-this/`],
  ["leases --forget 10\t8\t", `leases --forget ${guest.ip}`],
];

describe("bash", () => {
  const type = async (keys: string): Promise<string> => {
    const bash = ["env", "-i", `PATH=${env["PATH"]}`, "TERM=dumb", "bash", "--norc", "--noprofile"];
    const input = `source ${scriptOf("bash")}\n${keys}\nexit\n`;
    return (await attempt([...bash, "-i"], { input })).stdout;
  };

  test("completes words, paths and addresses", async () => {
    const keys = lines().map(([typed]) => `cocoon-net ${typed}`);
    expect(await type(keys.join("\n"))).toBe(
      lines()
        .map(([, ran]) => `ran<${ran}>\n`)
        .join(""),
    );
  });

  test("completes a value behind an equals sign", async () => {
    const keys = `cocoon-net init --platform=vol\t\ncocoon-net doctor --state-dir=${folder}/files/on\t`;
    expect(await type(keys)).toBe(
      `ran<init --platform=volcengine>\nran<doctor --state-dir=${folder}/files/only-this/>\n`,
    );
  });

  test("offers nothing where anything may stand", async () => {
    expect(await type("cocoon-net init --node-name \t")).toBe("ran<init --node-name>\n");
  });

  test("runs nothing of what is typed", async () => {
    const made = join(folder, "made-by-tab");
    await type(`cocoon-net why $(touch ${made}) \t\u0015\ncocoon-net leases >${made} --st\t\u0015`);
    expect((await attempt(["test", "-e", made])).code).toBe(1);
  });
});

test.each([0, 1, 2])("zsh completes line %i", async (index) => {
  const [typed, ran] = lines()[index] ?? ["", ""];
  const start = `PS1=; autoload -Uz compinit; compinit -u -D; source ${scriptOf("zsh")}`;
  const program = `zmodload zsh/zpty
zpty shell zsh -f -i
zpty -w shell ${JSON.stringify(start).replaceAll("$", "\\$")}
zpty -w -n shell $'cocoon-net ${typed.replaceAll("\t", "\\t")}\\n'
zpty -r shell out '*ran<[a-z]*>*'
print -r -- "$out"`;
  expect(await run(["zsh", "-f", "-c", program], { env })).toContain(
    // zsh takes the slash off a folder's name when the line is run.
    `ran<${ran.replace(/\/$/, "")}`,
  );
});

test.each([
  ["status --outp", ["--output"]],
  ["init --platform=v", ["--platform=volcengine"]],
  ["init --node-name ", []],
  ["why ", [lease.ip, guest.ip]],
])("fish completes %j", async (typed, words) => {
  expect(await fishOffers(typed)).toEqual(words);
});

test("fish completes paths", async () => {
  const path = `${folder}/files/only-this/`;
  expect(await fishOffers(`doctor --state-dir ${folder}/files/on`)).toEqual([path]);
  expect(await fishOffers(`doctor --state-dir=${folder}/files/on`)).toEqual([
    `--state-dir=${path}`,
  ]);
});

async function fishOffers(typed: string): Promise<readonly string[]> {
  const program = `source ${scriptOf("fish")}; complete -C ${JSON.stringify(`cocoon-net ${typed}`)}`;
  const out = await run(["fish", "--no-config", "-c", program], { env });
  return out
    .split("\n")
    .flatMap((line) => line.split("\t")[0] || [])
    .toSorted();
}

test("an address is offered with who has it, asked of the broker that the line names", async () => {
  await using broker = await fakeBroker();
  const typed = ["why", "--socket", broker.socket, "10.88.100.7"];
  expect(await runCommand(["__complete", "--", ...typed])).toEqual({
    code: 0,
    out: `${lease.ip}\t${lease.owner}\n`,
    err: "",
  });
});

describe("what is offered", () => {
  const program = buildProgram(processContext());
  const held = async () => [{ word: lease.ip, meaning: lease.owner }];
  const offered = async (line: string) => {
    const offers = await candidatesFor(program, line.split(" "), held);
    return offers === "files" ? offers : offers.map(({ word }) => word);
  };

  test.each([
    ["sta", ["status"]],
    ["doctor --no-c", ["--no-cloud"]],
    ["status -o ", ["table", "wide", "json", "yaml"]],
    ["status -o y", ["yaml"]],
    ["init --platform ", ["gke", "volcengine", "local"]],
    ["daemon --durability rel", ["relaxed"]],
    ["completion f", ["fish"]],
    ["cluster ", ["init", "show", "edit", "import"]],
    ["cluster edit --pla", ["--platform"]],
    ["cluster import ", "files"],
    ["doctor --state-dir ", "files"],
    ["init --gateway ", []],
    ["why ", [lease.ip]],
    ["why --output json ", [lease.ip]],
    ["leases --forget=", [`--forget=${lease.ip}`]],
    ["leases --forget 192", []],
    ["nonsense --", ["--version", "--help"]],
  ])("for %j", async (line, words) => {
    expect(await offered(line)).toEqual(words);
  });

  test("every command, and every flag of each", async () => {
    const commands = program.createHelp().visibleCommands(program);
    expect(await offered("")).toEqual(commands.map((command) => command.name()));
    for (const command of commands.flatMap(everyCommand)) {
      const flags = command.options.map(({ long }) => long);
      const typed = fullName(command).replace("cocoon-net ", "");
      expect(await offered(`${typed} --`)).toEqual([...flags, "--help"]);
    }
  });
});

test("a shell that there is no script for", async () => {
  expect(await runCommand(["completion", "tcsh"])).toMatchObject({
    code: 2,
    err: expect.stringContaining("Allowed choices are bash, zsh, fish"),
  });
});
