// An operator's five questions on a real broker, each answered by one command; then the same commands under bad conditions.

import { chmod, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { beforeAll, expect, test } from "vitest";
import { COCOON_NET } from "#test/kit/broker-process.ts";
import { NODE_IP } from "#test/kit/node.ts";
import { commandsBySection } from "#test/packaging/guide-page.ts";
import { LATE_VM, stageNode } from "#test/operate/staged-node.ts";

let staged: Awaited<ReturnType<typeof stageNode>>;
let node: typeof staged.node;
beforeAll(async () => {
  staged = await stageNode();
  ({ node } = staged);
  return () => staged[Symbol.asyncDispose]();
});

async function whoHad(code = 0) {
  const { ip, at } = staged.past;
  const output = await node.tryCocoonNet("why", ip, "--at", new Date(at).toISOString());
  expect(output.code).toBe(code);
  return output.stdout;
}
const onTerminal = (words: string) =>
  node.namespace.exec(["script", "-qec", `stty cols 80; ${COCOON_NET} ${words}`, "/dev/null"], {
    env: { ...node.env, TERM: "xterm", NO_COLOR: "" },
  });

test("when will the pool run out, and how do I enlarge it?", async () => {
  const status = await node.cocoonNet("status");
  expect(status).toMatch(/^The broker reports no problems/);
  expect(status).toMatch(
    /4 of 13 left; full in about (4\d hours|2 days).*\nenlarge +cocoon-net pool add/,
  );
});

test("where is db-0?", async () => {
  expect(await node.cocoonNet("why", "db-0")).toContain(`shop/db-0 has ${staged.db}`);
  expect(await node.cocoonNet("leases", "DB-")).toMatch(
    new RegExp(`^IP +STATE +OWNER +SINCE +UNTIL +NAME +VM\n${staged.db} .* shop/db-0 +-\n$`),
  );
  expect((await node.tryCocoonNet("why", "db-1")).code).toBe(4);
});

test("is the node well?", async () => {
  await staged.fill();
  expect(await node.cocoonNet("status")).toMatch(
    /^problem: The pool is full\n +why: 0 of 13 .*\n +next: cocoon-net pool add/,
  );
  expect(await node.tryCocoonNet("doctor")).toMatchObject({
    code: 7,
    stdout: expect.stringMatching(/^problem +pool-full: .*\n +remedy: cocoon-net pool add/m),
  });
  const { body } = await node.broker.ask("GET", "/metrics");
  expect(body).toContain('cocoon_net_problems{code="pool-full",severity="problem"} 1');
  expect(body).toContain('cocoon_net_problems{code="client-refused",severity="warning"} 1');
  for (const name of ["db-0", ...Object.values(LATE_VM)]) expect(body).not.toContain(name);
});

test.each(Object.values(LATE_VM))("why has the VM %s no address?", async (subject) => {
  expect(await node.cocoonNet("why", subject)).toMatch(
    /has no address.*on port tap-late got no address.*The pool is full/s,
  );
});

test("who had this address, before the VM that has it now?", async () => {
  expect((await node.lease(staged.past.ip))?.ownerParts?.kind).toBe("guest");
  const answer = await whoHad();
  expect(answer).toContain(`shop/backup-7 had ${staged.past.ip} at `);
  expect(answer).not.toContain("guest");
  expect(await node.cocoonNet("why", staged.past.ip, "--at", "20d")).toMatch(
    /^Unknown: the history begins/,
  );
});

test("pool add ends the problems and changes no lease", async () => {
  const before = await node.leases();
  const [own = ""] = await node.namespace.addresses("eth0");
  await node.namespace.exec(["ip", "route", "add", "172.20.9.0/24", "dev", "eth0"]);
  for (const subnet of [
    "172.20.7.0/24",
    own.replace(/\d+\/\d+$/, "0/24"),
    "172.20.9.0/24",
    "224.0.0.0/24",
  ])
    expect(await node.broker.ask("POST", "/v1/pool/blocks", { subnet }), subnet).toMatchObject({
      status: 409,
    });
  for (const subnet of [undefined, "172.20.8.1/24", "fd00::/24", "172.20.8.0/31"])
    expect(await node.broker.ask("POST", "/v1/pool/blocks", { subnet }), subnet).toMatchObject({
      status: 400,
    });
  expect(await node.cocoonNet("pool", "add", "172.20.8.0/24", "--dry-run")).toContain("Would add");
  expect(await node.cocoonNet("pool", "add", "172.20.8.0/24")).toContain("now has 266 addresses");
  expect(await node.cocoonNet("pool", "add", "172.20.8.0/24")).toContain("already has");
  expect(await node.leases()).toEqual(before);
  expect(await node.vms.boot(LATE_VM.mac)).toMatch(/^172\.20\.8\./);
  await expect.poll(async () => (await node.status()).problems).toEqual([]);
});

test("a terminal gets names first, 80 columns and whole colour codes", async () => {
  await staged.pods.add(`${"a-long-name-".repeat(10)}7`);
  const lines = (await onTerminal("leases --sort name")).split("\r\n");
  expect(lines.join("\n")).toMatch(/^NAME +IP.*\nshop\/a-long\S+…\S+-7 .*\nshop\/db-0 /s);
  expect(lines.filter(({ length }) => length > 80)).toEqual([]);
  const status = await onTerminal("status");
  expect(status).toContain("\u001b[32m");
  expect(stripVTControlCharacters(status)).not.toMatch(/\[\d+m/);
});

test("leases --watch and events --since --follow show each change once", async () => {
  await using watch = node.startCocoonNet("leases", "--watch", "web-");
  await using events = node.startCocoonNet("events", "--since", "1h", "--follow");
  await expect.poll(() => watch.stdout() !== "" && events.stdout() !== "").toBe(true);
  await staged.pods.add("web-1");
  for (const running of [watch, events])
    await expect.poll(() => running.stdout()).toContain("shop/web-1");
  expect(events.stdout().match(/lease\.bound.*shop\/(db-0|web-1)/g)).toHaveLength(2);
});

test("leases --watch redraws a terminal within its height", async () => {
  const line = `stty cols 80 rows 6; exec ${COCOON_NET} leases --watch --sort name`;
  await using watch = node.namespace.spawn(["script", "-qefc", line, "/dev/null"], {
    env: node.env,
  });
  const screen = () => watch.stdout().split("\u001b[H\u001b[J").at(-1);
  await expect.poll(screen).toContain("shop/db-0");
  await staged.pods.add("a-first");
  await expect.poll(screen).toMatch(/^NAME.*\r\nshop\/a-first(.*\r\n){3}3 of \d+ shown.*\r\n$/);
});

test("a misspelt config key is reported, and the commands still answer", async () => {
  const path = join(node.folder, "config.yaml");
  await writeFile(path, "brigde: cni0\n");
  for (const [words, code, answer] of [
    ["status", 0, "serving"],
    ["leases", 0, "db-0"],
    ["doctor", 7, "serves on"],
    ["config check", 2, "is not valid"],
  ] as const) {
    const output = await node.tryCocoonNet(...words.split(" "), "--config", path);
    for (const text of ["did you mean bridge?", answer])
      expect(output.stdout + output.stderr).toContain(text);
    expect(output.code).toBe(code);
  }
});

test("a full disk gives a message and exit code 1", async () => {
  const output = await node.namespace.attempt(["sh", "-c", `${COCOON_NET} status >/dev/full`], {
    env: node.env,
  });
  expect(output).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^cocoon-net: .*no space.*\nnext: .*\n$/),
  });
});

test("without root every command says so in the same words", async () => {
  await chmod(node.paths.state, 0o700);
  // The checkout may lie in a folder that only root can enter.
  const script =
    'mount -t tmpfs none /mnt && mkdir /mnt/c && mount --rbind "$0" /mnt/c && cd / && exec setpriv --reuid 65534 --regid 65534 --clear-groups /mnt/c/dist/cocoon-net "$@"';
  for (const words of [
    "status",
    "leases",
    "why db-0",
    "events",
    "doctor",
    "fsck",
    "backup -",
    "restore /dev/null",
    "teardown",
    "daemon",
    "serve",
    "pool add",
    "adopt --platform local --subnet 10.1.0.0/24",
  ]) {
    const output = await node.namespace.attempt(
      ["unshare", "--mount", "sh", "-c", script, join(COCOON_NET, "../.."), ...words.split(" ")],
      { env: node.env },
    );
    expect.soft(output, words).toMatchObject({
      code: 6,
      stderr: expect.stringMatching(/^cocoon-net: this command needs root\n/),
    });
  }
});

test("a broker whose socket is missing is not taken for another DHCP server", async () => {
  for (const command of ["status", "doctor"])
    expect(
      (await node.tryCocoonNet(command, "--socket", join(node.folder, "none"))).stdout,
    ).toContain(`cocoon-net runs (process ${node.broker.pid()})`);
});

test("the answers outlast the broker, and doctor fails while it is down", async () => {
  await node.broker.kill();
  expect(await whoHad(3)).toContain("shop/backup-7 had");
  expect((await node.tryCocoonNet("why", LATE_VM.port)).stdout).toMatch(/^\S.* has 172\.20\.8\./);
  expect(await node.tryCocoonNet("leases", "db-0")).toMatchObject({
    code: 3,
    stdout: expect.stringContaining(staged.db),
    stderr: expect.stringContaining("not running"),
  });
  expect(await node.tryCocoonNet("doctor")).toMatchObject({
    code: 7,
    stdout: expect.stringMatching(/^problem +broker:/m),
  });
  await node.broker.start();
  expect(await whoHad()).toContain("shop/backup-7 had");
  expect(await node.cocoonNet("events", "--since", "1h")).toMatch(
    /lease\.released.*shop\/backup-7/,
  );
});

test.each(["operate.md", "backup.md", "troubleshooting.md"])(
  "the commands of docs/%s work as printed",
  async (page) => {
    const systemctl: Record<string, () => unknown> = {
      stop: () => node.broker.stop(),
      start: () => node.broker.start(),
      reload: () => process.kill(node.broker.pid(), "SIGHUP"),
    };
    const sections = [...(await commandsBySection(page))].filter(
      ([heading]) => !/web page/i.test(heading),
    );
    expect(sections.length).toBeGreaterThan(1);
    // The server that the manual names after `doctor --traffic --to`.
    await node.uplink.exec("ip addr replace 192.0.2.10 dev lo".split(" "));
    await node.uplink.exec(["ip", "route", "replace", "default", "via", NODE_IP]);
    const listen =
      "net.createServer((s) => s.on('error', () => {})).listen(443, () => console.log('up'))";
    await using server = node.uplink.spawn([process.execPath, "-e", listen]);
    await expect.poll(() => server.stdout()).toContain("up");
    for (const line of sections.flatMap(([, lines]) => lines)) {
      const [program, ...words] = line
        .replace(/ *#.*/, "")
        .replace("/var/backups", node.folder)
        .split(" ");
      const service = program === "systemctl" ? systemctl[words[0] ?? ""] : undefined;
      if (service === undefined) {
        const { code, stdout, stderr } = await node.tryCocoonNet(...words);
        expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
      } else await service();
    }
  },
);

test("a reload names settings that need a restart, and refuses those that would fail it", async () => {
  const path = join(node.folder, "reloaded.yaml");
  await writeFile(path, "");
  await node.broker.stop();
  {
    await using daemon = node.startCocoonNet("daemon", "--config", path);
    await expect.poll(() => daemon.stderr()).toContain('"serving"');
    for (const [text, logged] of [
      ['web-addr: ":8080"', /web-addr none → :8080; restart/],
      ["store: redis://:secret@127.0.0.1:1", /store changed; restart/],
      ["web-addr: 0.0.0.0:8080", /nothing is reloaded: .*needs TLS and a token/],
    ] as const) {
      await writeFile(path, text);
      process.kill(daemon.pid, "SIGHUP");
      await expect.poll(() => daemon.stderr()).toMatch(logged);
    }
    expect(daemon.stderr()).not.toContain("secret");
  }
  expect((await node.tryCocoonNet("config", "check", path)).code).toBe(2);
  await node.broker.start();
});

test("under journald, log lines and a failed start carry their priority", async () => {
  const daemon = [
    "sh",
    "-c",
    `JOURNAL_STREAM=$(stat -Lc %d:%i /proc/self/fd/2) exec ${COCOON_NET} daemon --log-format text`,
  ];
  expect((await node.namespace.attempt(daemon, { env: node.env })).stderr).toMatch(
    /^<3>cocoon-net: /m,
  );
  await node.broker.stop();
  await using running = node.namespace.spawn(daemon, { env: node.env });
  await expect.poll(() => running.stderr()).toMatch(/^<6>\S+ INFO +serving subnet=/m);
});
