// The shape of each command's output in a pipe: the columns, labels and words that scripts cut out.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { openGkeWorld } from "#test/cloud-e2e/gke-world.ts";
import { client } from "#test/kit/client-packet.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { addNode, openSite } from "./site.ts";

/** Commands without an entry, and why. */
export const NOT_PIPED = {
  __complete: "is read only by the completion scripts of the same build",
  "cloud-worker": "is read only by the broker of the same build",
  daemon: "logs to standard error",
  serve: "logs to standard error",
};

/** Values that differ between runs, each with the word that stands for it. */
const VALUES: readonly (readonly [RegExp, string])[] = [
  [
    /\d{4}-\d\d-\d\d[T ][\d:.]+(Z|[+-]\d\d:\d\d)?|\b\d\d:\d\d:\d\d(\.\d+)?(?![:\w])(?<!:.{8})/g,
    "TIME",
  ],
  [/\b[\da-f]{2}(:[\da-f]{2}){5}\b/g, "MAC"],
  [/\b[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}\b/g, "UUID"],
  [/(?<![\w.])\/[a-z][\w./-]+/g, "PATH"],
  [/\b\d+(\.\d+){3}\/\d+/g, "CIDR"],
  [/\b\d+(\.\d+){3}\b/g, "IP"],
  [/\b\d+\.\d+\.\d+\b/g, "VERSION"],
  [/\bshop-[\da-f]{5}\b/g, "NAME"],
  [/^(just )?now\b|(\bin )?\b(\d+ ?(ms|s|min|m|h|d) ?)+\b(ago)?(?<! )/g, "AGE"],
  [/\b\d+(\.\d+)?\b/g, "N"],
  [/\[[#.]+\]/g, "BAR"],
  [/\btap\d+\b/g, "PORT"],
];

const shapeOf = (text: string): string =>
  VALUES.reduce((shaped, [value, word]) => shaped.replaceAll(value, word), text);
const linesOf = (text: string): string[] => text.split("\n").filter((line) => line.trim() !== "");
const cellsOf = (line: string): string[] =>
  line
    .trim()
    .split(/ {2,}|\t/)
    .map(shapeOf);

type Form = (stdout: string) => readonly string[];

/** Every word of every line, by position. */
const words: Form = (text) =>
  linesOf(text).map((line, at) => `line ${at + 1}: ${cellsOf(line).join(" | ")}`);
const firstLine: Form = (text) => words(text).slice(0, 1);
/** The first table's header and cells, by column. A later release may append columns. */
const table: Form = (text) =>
  linesOf(text.split("\n\n")[0] ?? "").flatMap((line, row) =>
    cellsOf(line).map((cell, at) => `${row === 0 ? "column" : "cell"} ${at + 1}: ${cell}`),
  );
/** The label of each line, with the first word of its value. */
const pairs: Form = (text) =>
  linesOf(text.split("\n\n")[0] ?? "")
    .map(cellsOf)
    .flatMap(([label, value]) =>
      value === undefined ? [] : `${label}: ${value.split(/[ ,;]/)[0]}`,
    );
/** For values that depend on the machine or the moment. */
const labels: Form = (text) =>
  linesOf(text).flatMap(
    (line) =>
      /^([a-z][a-z .]*?) {2,}\S/
        .exec(line)
        ?.slice(1)
        .map((label) => `label ${label}`) ?? [],
  );
const firstWords: Form = (text) =>
  linesOf(text)
    .slice(0, 1)
    .map((line) => `starts with ${shapeOf(line).split(/[\s,]/)[0]}`);
/** A plan numbers its steps. Each begins with its verb. */
const steps: Form = (text) =>
  linesOf(text).flatMap(
    (line) =>
      /^\d+\. (\w+) /
        .exec(line)
        ?.slice(1)
        .map((verb) => `step N. ${verb}`) ?? [],
  );
/** Sentences may be reworded. They stay on their stream. */
const sentences: Form = () => ["prints sentences"];

/** Runs the build's commands on a cluster of two nodes, with a pod, a VM and a claim. */
export async function pipedSurface(build: string): Promise<readonly string[]> {
  await using stack = new AsyncDisposableStack();
  const site = await openSite(stack, "etcd");
  const [node, other] = [await addNode(site, 1, build), await addNode(site, 2, build)];
  const entries: string[] = [];
  const file = (name: string) => join(node.folder, name);
  /** `rest` holds the arguments that the entry does not name. */
  async function record(form: Form, command: string, rest = "", on = node): Promise<string> {
    const { code, stdout, stderr } = await on.tryCocoonNet(
      ...`${command} ${rest}`.trim().split(" "),
    );
    // The machine decides what doctor finds.
    if (code !== 0 && command !== "doctor")
      throw new Error(`${command}: ${code}\n${stdout}${stderr}`);
    const shapes = stdout === "" ? ["prints nothing"] : form(stdout);
    entries.push(...shapes.map((shape) => `piped ${command} > ${shape}`));
    return stdout;
  }

  await record(sentences, "cluster init", "--parent 10.94.0.0/16");
  await record(sentences, "adopt", "--subnet 10.94.0.0/24 --manage-iptables");
  await record(table, "cluster import", join(node.paths.state, "pool.json"));
  await other.cocoonNet("adopt", "--subnet", "10.94.1.0/24");
  const [{ broker, vms }, second] = await Promise.all([node.startBroker(), other.startBroker()]);
  await node.addPod("web");
  const ip = await vms.boot(client(1));
  await record(words, "leases --label", `${ip}=db`);
  await record(table, "vm set", `db --mac ${client(1)}`);
  await record(words, "reserve", "--vm db");
  await waitFor(async () => (await node.json("leases --cluster db")).leases.length === 1, {
    what: "the VM's lease in the store",
  });
  const server = await node.startServer();
  const pool = {
    apiVersion: "ipam.cocoonstack.io/v1alpha1",
    kind: "IPPool",
    metadata: { name: "main" },
    spec: { cidr: "10.200.0.0/16" },
  };
  await writeFile(file("pool.yaml"), JSON.stringify(pool));
  await record(words, "apply", `-f ${file("pool.yaml")}`);
  await record(words, "claim", "main --length 28 --name shop");

  const reading: readonly (readonly [Form, string, string?])[] = [
    [words, "version"],
    [sentences, "help"],
    [sentences, "completion", "bash"],
    [sentences, "doctor"],
    [labels, "status"],
    [table, "leases"],
    [table, "leases -o wide"],
    [table, "leases --cluster"],
    [table, "reserve --list"],
    [table, "vm list"],
    [pairs, "why", ip],
    [pairs, "why --cluster", ip],
    [firstWords, "events"],
    [firstWords, "fsck"],
    [firstWords, "conflist"],
    [words, "config check"],
    [(text) => table(text).filter((entry) => entry.startsWith("column")), "config show"],
    [firstWords, "backup", "-"],
    [pairs, "cluster show"],
    [table, "nodes"],
    [labels, "node show", node.name],
    [labels, "reclaim list"],
    [firstWords, "store check"],
    [firstWords, "store backup", "-"],
    [table, "pools"],
    [table, "pools list"],
    [table, "pools tree"],
    [firstWords, "pools check"],
    [table, "claims"],
    [table, "allocations"],
    [table, "get", "ippools"],
    [pairs, "describe", "ipclaim shop"],
    [
      firstWords,
      "kubeconfig",
      `--server https://192.0.2.11:8443 --ca ${file("pool.yaml")} --token-file ${file("token")}`,
    ],
  ];
  await writeFile(file("token"), "a-token-of-the-test\n");
  for (const [form, command, rest] of reading) await record(form, command, rest);

  await record(words, "release", "shop");
  await record(words, "delete", "ippool main");
  await server.stop();
  await node.cocoonNet("store", "backup", file("store.backup"));
  await record(
    sentences,
    "store restore --dry-run",
    `${file("store.backup")} --store embedded:${file("store")}`,
  );
  await record(sentences, "cluster edit", "--reserve 10.94.200.0/24");
  await record(sentences, "reclaim pause", "--reason test");
  await record(sentences, "reclaim resume");
  await record(firstLine, "pool add", "10.94.2.0/24 --yes");
  await record(words, "pool remove", "10.94.2.0/24");
  await record(words, "reserve --remove", ip);
  await writeFile(file("hosts"), `${client(7)},imported\n`);
  await record(sentences, "vm import", file("hosts"));
  await record(words, "vm remove", "db");
  await record(words, "vm release", "absent");
  await record(firstLine, "vm attach", `job --port ${vms.plug(client(8)).name}`);
  await record(words, "vm detach", "job");
  await record(sentences, "node drain", other.name);
  await record(sentences, "node drain --undo", other.name);
  vms.unplug(client(1));
  await record(sentences, "move", `${ip} --to ${other.name}`);
  await record(firstLine, "leases --forget", `${await vms.boot(client(2))} --force`);
  await second.broker.stop();
  await record(sentences, "node forget --dry-run", `${other.name} --confirm-powered-off`);
  const spare = await addNode(site, 3, build);
  await record(steps, "takeover --dry-run", `${other.name} --confirm-powered-off`, spare);
  const [bin, config] = [file("local/bin"), `--config ${file("config.yaml")}`];
  await writeFile(file("config.yaml"), "");
  await record(steps, "install", `--bin-dir ${bin} --unit-dir ${file("units")} ${config}`, spare);
  const tryCocoonNet = (...parameters: string[]) =>
    spare.namespace.attempt([join(bin, "cocoon-net"), ...parameters], { env: spare.env });
  await record(steps, "uninstall --dry-run", config, { ...spare, tryCocoonNet });
  await node.cocoonNet("backup", file("backup"));
  await broker.stop();
  await record(sentences, "restore --dry-run", file("backup"));
  await record(sentences, "teardown --dry-run");

  await using world = await openGkeWorld();
  const init = [join(build, "cocoon-net"), ...world.init, "--dry-run"];
  const plan = await world.node.namespace.exec(init, { env: world.node.env });
  entries.push(...steps(plan).map((shape) => `piped init --dry-run > ${shape}`));
  return entries;
}
