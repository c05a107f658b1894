// The remedies of the broker's own problems: its process, settings, files and pool.

import { mkdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "vitest";
import { COCOON_NET } from "#test/kit/broker-process.ts";
import { client } from "#test/kit/client-packet.ts";
import { useUpLedgerRoom } from "#test/kit/ledger-room.ts";
import { attempt, run } from "#test/kit/process.ts";
import { followRemedy } from "#test/kit/remedies.ts";
import { CONTAINER_CONFLIST, GATEWAY } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { DOCTOR, scenarios, sh, stagedNode } from "./stage.ts";

const STATUS = "status --no-cloud";

scenarios({
  async "a stopped broker, and a hanging one, which is one problem"() {
    await using node = await stagedNode();
    await node.broker.stop();
    await followRemedy(node, "not-serving/stopped", { from: STATUS });
    await node.broker.stop();
    await followRemedy(node, "broker/stopped", { from: DOCTOR });

    process.kill(node.broker.pid(), "SIGSTOP");
    const { stdout } = await node.tryCocoonNet(...DOCTOR.split(" "));
    expect(stdout.match(/^problem .*\n.*\n.*/gm)).toEqual([
      expect.stringMatching(/broker: died or hangs.*\n.*\n +remedy: systemctl restart cocoon-net$/),
    ]);
    const status = await node.tryCocoonNet(...STATUS.split(" "));
    expect(status.stdout.match(/next: .*/g)).toEqual(["next: systemctl restart cocoon-net"]);
    await followRemedy(node, "broker/silent", { from: DOCTOR });
    process.kill(node.broker.pid(), "SIGSTOP");
    await followRemedy(node, "not-serving/hangs", { from: STATUS });

    await rm(node.paths.socket);
    await followRemedy(node, "dhcp port/own", { from: DOCTOR });
    await node.expectUndisturbed();
  },

  async "a full disk"() {
    await using node = await stagedNode({
      async prepare({ paths: { state } }, undo) {
        await run(["mount", "-t", "tmpfs", "-o", "size=4m", "cocoon-fault", state]);
        undo.defer(async () => void (await run(["umount", "-l", state])));
      },
    });
    const { state } = node.paths;
    await node.restart(async () => {
      await useUpLedgerRoom(join(state, "ledger"));
      for (const size of ["64k", "512"])
        await attempt(["dd", "if=/dev/zero", `of=${state}/${size}`, `bs=${size}`]);
    });
    await followRemedy(node, "disk-full", { shows: /100% \S+state/ });
    const mac = client(1);
    const { ip: requested } = await node.vms.ask({ type: "discover", mac });
    const from = async () => {
      await node.vms.send({ type: "request", mac, requested, serverId: GATEWAY });
      return (await node.status()).problems ?? [];
    };
    const shows = /ENOSPC|no space/i;
    await followRemedy(node, "client-refused/unbound", { from, shows });
    await followRemedy(node, "not-serving", { from, shows });
  },

  async "settings that are wrong, changed or without effect"() {
    await using node = await stagedNode();
    const apply = async (text: string) => (await node.configure(text), node.reload());
    const first = () => node.configure("{}");
    await apply("log-level: loud");
    await followRemedy(node, "reload", { shows: "log-level" });
    await node.configure("log-levl: info");
    await followRemedy(node, "config", { from: STATUS, first });
    await apply("movable: true");
    await followRemedy(node, "settings/unusable", { first });
    await apply("subnet: 10.7.0.0/24");
    await followRemedy(node, "settings/fixed", { first });
    await apply("dhcp: { routes: [10.7.0.0/16=10.99.0.1] }");
    await followRemedy(node, "dhcp settings/route", { first });
    await apply("drop-node-access: true");
    await followRemedy(node, "settings/changed");
    await apply("node-name: other");
    await followRemedy(node, "settings/set-up", { confirms: true });
    expect((await node.status()).node).toBe("other");
    await node.expectUndisturbed();
  },

  async "dns is host, and the host has no usable server"() {
    const script = `mount --bind /dev/null /etc/resolv.conf; exec ${COCOON_NET} daemon "$@"`;
    await using node = await stagedNode({ command: ["unshare", "-m", "sh", "-c", script, "sh"] });
    await node.configure("dns: host");
    node.reload();
    const first = () => node.configure("dns: 192.0.2.53");
    await followRemedy(node, "dhcp settings/no-resolver", { first });
  },

  async "pool.json differs from what is served"() {
    await using node = await stagedNode();
    await node.editPool({ dnsServers: ["192.0.2.53"] });
    await followRemedy(node, "pool.json/reload");
    await node.editPool({ nodeName: "other" });
    await followRemedy(node, "pool.json/restart");
    await node.editPool({ subnet: "10.94.0.0/23" });
    await followRemedy(node, "served pool", { from: DOCTOR });

    const ips = [node.bystander, "10.94.0.9"];
    const leaveOut = () => node.restart(() => node.editPool({ ips: [...ips, "10.99.0.4"] }));
    const first = () => node.editPool({ ips });
    await leaveOut();
    await followRemedy(node, "pool.json", { first });
    await leaveOut();
    await followRemedy(node, "pool/left-out", { from: DOCTOR, code: "pool", first });
    await node.editPool({ ips: ips.slice(1) });
    await followRemedy(node, "addresses", { shows: node.bystander });
    await node.expectUndisturbed();
  },

  async "a full pool, and a block that is drained"() {
    const adopt = ["--manage-iptables", "--pool-size", "1"];
    await using node = await stagedNode({ subnet: "10.94.0.0/30", adopt });
    const blanks = { "<unused cidr>": "10.95.0.0/28" };
    await followRemedy(node, "enlarge/block", { code: "pool-full", blanks });
    const ip = await node.vms.boot(client(1));
    await node.cocoonNet("pool", "remove", "10.95.0.0/28");
    await followRemedy(node, "draining-block", { shows: ip });
    await node.expectUndisturbed();
  },

  async "a full pool that is smaller than its subnet"() {
    await using node = await stagedNode({ adopt: ["--manage-iptables", "--pool-size", "1"] });
    await followRemedy(node, "enlarge/size", { code: "pool-full" });
    await node.vms.boot(client(1));
    await node.expectUndisturbed();
  },

  async "a full pool of a hand-made Volcengine node"() {
    await using node = await stagedNode();
    await node.restart(() => node.editPool({ platform: "volcengine", ips: [node.bystander] }));
    const first = () => node.editPool({ ips: [node.bystander, "10.94.0.9"] });
    await followRemedy(node, "enlarge/by-hand", { code: "pool-full", first });
    expect(await node.vms.boot(client(1))).toBe("10.94.0.9");
  },

  async "lease files and routes that others wrote"() {
    await using node = await stagedNode();
    const path = join(node.paths.state, "leases.json");
    await node.restart(() => writeFile(path, '[{"mac":"52:54:00:00:00:07","ip":"10.94'));
    await followRemedy(node, "leases.json");
    await node.restart(async () => {
      const [row] = JSON.parse(await readFile(path, "utf8"));
      await writeFile(path, JSON.stringify([row, { ...row, mac: client(7) }]));
    });
    await followRemedy(node, "import");
    await node.restart(() => sh(node, "ip route add 10.94.0.77 via 192.0.2.1"));
    await followRemedy(node, "strangers", { shows: "10.94.0.77" });
    await node.expectUndisturbed();
  },

  async "holders that the ledger does not know"() {
    await using node = await stagedNode();
    await node.restart(async () => {
      for (const name of ["ledger", "leases.json"])
        await rm(join(node.paths.state, name), { recursive: true });
    });
    await followRemedy(node, "found", { shows: node.bystander });
  },

  async "a file and a process in the place of the broker's sockets"() {
    await using node = await stagedNode();
    const path = join(node.folder, "control.sock");
    const script = `process.setuid(65534); net.createServer().listen("\\0cocoon-net/broker", () => console.log("up"))`;
    await node.broker.stop();
    await writeFile(path, "mine");
    await using other = node.namespace.spawn([process.execPath, "-e", script]);
    await waitFor(() => other.stdout().includes("up"), { what: "the other process" });
    await node.broker.start();
    await followRemedy(node, "host lock", { shows: `pid=${other.pid}` });
    await followRemedy(node, "control-socket", { first: () => rm(path) });
    await node.expectUndisturbed();
  },

  async "another network is the default, and a plugin is broken"() {
    await using node = await stagedNode();
    const { conflists, plugins } = node.paths;
    const displace = async () => {
      await rm(conflists, { recursive: true });
      await mkdir(conflists);
      await node.editPool({ makeDefault: undefined });
      await writeFile(join(conflists, "87-podman.conflist"), '{"name":"podman"}');
    };
    await node.restart(displace);
    await followRemedy(node, "default network");
    await displace();
    await node.configure("make-default: true");
    await node.restart(() => node.editPool({ makeDefault: false }));
    await followRemedy(node, "settings/default");

    await node.broker.stop();
    await rm(conflists, { recursive: true });
    await followRemedy(node, "default network/no-broker", { from: DOCTOR });
    await rm(join(plugins, "bridge"));
    await node.restart(() => rm(join(conflists, CONTAINER_CONFLIST)));
    const first = () => symlink("/usr/lib/cni/bridge", join(plugins, "bridge"));
    await followRemedy(node, "conflist", { first });
    await node.expectUndisturbed();
  },
});
