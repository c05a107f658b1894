// docs/pools.md as somebody follows it: its files are written, its commands run, and they say what the page says.

import { chmod, readFile, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { expect, test } from "vitest";
import { kubernetesProgram } from "#test/kit/kubernetes-program.ts";
import { run } from "#test/kit/process.ts";
import { startServe } from "#test/kit/serve-process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const ROOT = resolve(import.meta.dirname, "../..");
const command = [process.execPath, join(ROOT, "cli/main.ts")] as const;

/** What a command prints, where … stands for anything within a line. */
const pattern = (text: string): RegExp =>
  new RegExp(`^${text.replaceAll(/[.*+?^${}()|[\]\\]/g, "\\$&").replaceAll("…", ".*")}$`);

test("the examples of docs/pools.md do what the page says", async () => {
  await using folder = await temporaryFolder();
  const names = ["pools", "pools-kubernetes", "pools-teams", "pools-operate"];
  const pages = await Promise.all(
    names.map((name) => readFile(join(ROOT, `docs/${name}.md`), "utf8")),
  );
  const page = pages.join("");
  await writeFile(join(folder.path, "cocoon-net"), `#!/bin/sh\nexec ${command.join(" ")} "$@"\n`);
  await chmod(join(folder.path, "cocoon-net"), 0o755);
  await run(["ln", "-s", await kubernetesProgram("kubectl"), folder.path]);
  await using server = await startServe(command, folder.path);
  const state = dirname(server.files);
  const env = {
    ...server.env,
    COCOON_NET_STATE_DIR: state,
    PATH: `${folder.path}:${process.env["PATH"]}`,
  };
  const wrong: string[] = [];
  let commands = 0;
  for (const [, language, block = ""] of page.matchAll(/^```(yaml|console)\n(.*?)^```$/gms)) {
    if (language === "yaml") {
      const [, name = ""] = /^# (\S+)\n/.exec(block) ?? [];
      await writeFile(join(folder.path, name), block);
      continue;
    }
    for (const example of block.split(/^\$ /m).slice(1)) {
      const [line = "", ...expected] = example.trimEnd().split("\n");
      const said = await run(
        [
          "bash",
          "--norc",
          "-c",
          `( ${line.replaceAll("/var/lib/cocoon/net", state)}) 2>&1 || true`,
        ],
        { env, cwd: folder.path },
      );
      if (!pattern(expected.join("\n")).test(said.trimEnd())) wrong.push(`$ ${line}\n${said}`);
      commands++;
    }
  }
  expect(wrong.join("")).toBe("");
  expect(commands).toBeGreaterThan(10);
});
