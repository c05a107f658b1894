// The built plugin answers the conflist of docs/containers.md as the page says. Every key of a conf has an example, and is on the page.

import { mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { argsKeys } from "#broker/cni/cni-args.ts";
import { ipamSchema, runtimeSchema } from "#broker/cni/netconf.ts";
import { cocoonIpam, freshBroker } from "#test/conformance/cocoon-ipam.ts";
import { cniError, createDriver } from "#test/conformance/driver.ts";
import { blocks } from "./examples.ts";

const EXAMPLE =
  /^(?:CNI_ARGS=(?<args>\S+) )?(?<verb>[A-Z]+)(?: (?<id>[\w-]+))?(?: (?<conf>\{.*\}))? → (?:code (?<code>\d+) )?(?<answer>.+)$/;
/** Files that the examples name, and the one that shows that a broker's state is there. */
const files = {
  "/etc/pods/resolv.conf": "nameserver 192.0.2.54\n",
  "/var/lib/second-node/broker.lock": "",
};

const page = await readFile(new URL("../../docs/containers.md", import.meta.url), "utf8");
const reference = await readFile(new URL("../../docs/reference/cni.md", import.meta.url), "utf8");
const examples = blocks.map((block) => block.split("\n"));

test.each(examples.map((lines) => [lines[0], lines] as const))("%s", async (_title, lines) => {
  await using sandbox = await freshBroker({});
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(sandbox.folder, path)), { recursive: true });
    await writeFile(join(sandbox.folder, path), text);
  }
  const driver = createDriver(cocoonIpam, sandbox, "1.1.0");
  for (const line of lines) {
    const {
      args,
      verb = "",
      id,
      conf = "{}",
      code,
      answer = "",
    } = EXAMPLE.exec(line)?.groups ?? {};
    const inFolder = conf.replaceAll(/"(\/[^"]*)"/g, `"${sandbox.folder}$1"`);
    const output = await driver.run(verb, driver.conf(JSON.parse(inFolder)), {
      CNI_CONTAINERID: id,
      CNI_ARGS: args,
    });
    const told = `${line}\n${output.stdout}${output.stderr}`;
    if (code === undefined) expect(output.exitCode, told).toBe(0);
    else expect(cniError(output).code, told).toBe(Number(code));
    if (answer === "ok") expect(output.stdout, told).toBe("");
    else if (code !== undefined) expect(output.stdout, told).toContain(answer);
    else for (const part of answer.split(" ")) expect(output.stdout, told).toContain(`"${part}"`);
  }
});

test("the page's conflist gives the address that the page names", async () => {
  await using sandbox = await freshBroker({});
  const { name, plugins } = JSON.parse(/^```json\n(.*?)\n```$/ms.exec(page)?.[1] ?? "");
  const driver = createDriver(cocoonIpam, sandbox, "1.0.0");
  const conf = driver.conf({ name, ipam: plugins[0].ipam });
  const { stdout, stderr } = await driver.run("ADD", conf, { CNI_CONTAINERID: "first" });
  const [{ address, gateway }] = JSON.parse(stdout).ips;
  expect(page).toContain(`gets ${address}, with the gateway ${gateway}.`);
  expect(stderr).toBe("");
});

test("every key has an example", () => {
  const confs = blocks.join("\n").matchAll(/\{.*\}(?= →)/g);
  const used = new Set<string>();
  for (const [conf] of confs)
    JSON.parse(conf, (key, value: unknown) => {
      used.add(key);
      return value;
    });
  for (const [, args = ""] of blocks.join("\n").matchAll(/CNI_ARGS=(\S+)/g))
    for (const pair of args.split(";")) used.add(pair.split("=")[0] ?? "");
  const known = [...Object.keys(ipamSchema.shape), ...Object.keys(runtimeSchema.shape)];
  expect(known.filter((key) => !new RegExp("[`.]" + key + "[`:]").test(page + reference))).toEqual(
    [],
  );
  known.push(...Object.keys(argsKeys), "socket", "spool");
  expect(known.filter((key) => !used.has(key))).toEqual([]);
});
