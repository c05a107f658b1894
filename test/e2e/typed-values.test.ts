// Values as people type them, and what a node shows of floating addresses.

import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { askSocket } from "#test/kit/broker-process.ts";
import { client } from "#test/kit/client-packet.ts";
import { type ServingNode, startNode } from "#test/kit/serving-node.ts";

let node: ServingNode;
beforeAll(async () => void (node = await startNode()));
afterAll(() => node[Symbol.asyncDispose]());

const run = (line: string) => node.cocoonNet(...line.split(" "));
const attempt = (line: string) => node.tryCocoonNet(...line.split(" "));
const json = async (line: string) => JSON.parse(await run(`${line} -o json`));
/** As macOS and Solaris print a MAC. */
const short = (mac: string) => mac.replaceAll(/\b0(?=\w)/g, "");

test("each command that takes a VM takes its MAC", async () => {
  const mac = client(1);
  const ip = await node.vms.boot(mac);
  expect(await json(`leases --label ${short(mac)}=web`)).toMatchObject({ ip, vmID: "web" });
  expect(await json(`vm set ${short(mac)} --mac ${mac}`)).toMatchObject({ name: "web" });
  expect(await json(`reserve --vm ${short(mac)}`)).toMatchObject({ ip, vm: "web" });
  expect(await json(`reserve --list --vm ${mac}`)).toMatchObject([{ ip }]);
  expect(await json(`leases --forget ${mac} --dry-run`)).toMatchObject({ ip });
  expect(await attempt(`vm release ${mac}`)).toMatchObject({
    stderr: expect.stringContaining('"web" still runs'),
  });
  expect(await json(`vm remove ${mac}`)).toMatchObject({ name: "web", addresses: [ip] });
});

test("the MAC of a VM without a name stands for that VM", async () => {
  const mac = client(2);
  const ip = await node.vms.boot(mac);
  expect(await json(`reserve ${short(mac)}`)).toMatchObject({ ip, mac });
  expect(await json(`reserve --vm ${mac}`)).toMatchObject({ ip, mac });
  expect(await run(`reserve --remove --vm ${mac}`)).toContain(ip);
  expect((await attempt(`vm release ${mac}`)).stderr).toContain("still runs");
  node.vms.unplug(mac);
  await expect
    .poll(async () => (await attempt(`vm release ${mac}`)).stdout)
    .toBe(`released ${ip}\n`);
});

test("a list without --floating is one name, and a note says so", async () => {
  const { stdout, stderr } = await attempt("reserve --vm db-8,db-9");
  const undo = `reserve --remove ${stdout.trim()}`;
  expect(await run(undo)).toContain("VM db-8,db-9");
  expect(stderr).toContain(`"db-8,db-9" is one VM's name. For several VMs, run cocoon-net ${undo}`);
});

test.each([
  ["vm release nobody", 0, "released nothing\n", 'knows no VM "nobody"'],
  [`vm release ${client(9)}`, 0, "released nothing\n", "knows no VM"],
  [`vm remove ${client(9)}`, 4, "", "has no record"],
  [`leases --forget ${client(9)}`, 2, "", "holds no address"],
  ["leases nobody", 0, expect.any(String), "no lease matches"],
])("%s says that it found nothing", async (line, code, stdout, words) => {
  expect(await attempt(line)).toMatchObject({
    code,
    stdout,
    stderr: expect.stringContaining(words),
  });
});

test("an address may have its prefix length", async () => {
  const ip = await node.vms.boot(client(3));
  expect(await json(`leases ${ip}/24`)).toMatchObject([{ ip }]);
  expect(await json(`why ${ip}/24`)).toMatchObject({ ip });
  expect(await json(`leases --label ${ip}/24=db`)).toMatchObject({ ip });
  expect(await run(`reserve ${ip}/24 --vm db`)).toBe(`${ip}\n`);
  expect(await run(`reserve --remove ${ip}/32`)).toContain(ip);
  expect((await node.broker.ask("GET", `/v1/leases/${ip}%2F24`)).body).toMatchObject({ ip });
  expect((await attempt(`reserve ${ip}/33 --vm db`)).code).toBe(2);
});

test("--vm takes commas for a floating address, except in a known name", async () => {
  await run(`vm set a,b --mac ${client(4)}`);
  expect(await json("reserve --floating --vm lb-1,lb-2 --vm a,b")).toMatchObject({
    floating: ["a,b", "lb-1", "lb-2"],
  });
});

test("VMs without a name share a floating address by their MACs", async () => {
  const [running, later] = [client(6), client(7)];
  await node.vms.boot(running);
  const line = `--floating --vm ${running},${short(later)}`;
  const taken = await node.vms.boot(client(8));
  const before = await json("vm list");
  expect((await attempt(`reserve ${taken} ${line}`)).code).not.toBe(0);
  expect((await attempt(`reserve ${line},ff:ff:ff:ff:ff:ff`)).code).toBe(2);
  expect(await json("vm list")).toEqual(before);

  const { ip, state } = await json(`reserve ${line}`);
  expect(state).toBe("leased");
  const records: { floating: string[]; macs: string[] }[] = await json("vm list");
  const members = records.filter(({ floating }) => floating.includes(ip));
  expect(members.map(({ macs }) => macs)).toEqual([[running], [later]]);
  expect(await json(`reserve --floating --vm ${short(running)},${later}`)).toMatchObject({ ip });
  expect(await run(`reserve --remove ${line}`)).toContain(ip);
});

test("no route gives a VM more than 32 MACs", async () => {
  const macs = Array.from({ length: 33 }, (_, index) => client(100 + index));
  const [extra = "", ...allowed] = macs;
  await run(`vm set many --mac ${allowed.join(",")}`);
  const ask = node.broker.ask.bind(node.broker);
  expect((await ask("PUT", "/v1/vms/many", { macs })).status).toBe(400);
  expect((await ask("POST", "/v1/reservations", { vm: "many", mac: extra })).status).toBe(400);
  expect(
    (await ask("POST", "/v1/vms", { hosts: [{ name: "many", mac: extra }] })).body,
  ).toMatchObject({
    hosts: [{ result: "refused", detail: expect.stringContaining("32 MACs") }],
  });
});

test("a request for a dry run changes nothing on the control socket", async () => {
  const mac = client(5);
  const ip = await node.vms.boot(mac);
  node.vms.unplug(mac);
  const control = join(node.folder, "control.sock");
  const path = `/v1/leases/${short(mac)}`;
  expect((await askSocket(control, "DELETE", `${path}?dry_run`)).status).toBe(400);
  expect((await askSocket(control, "DELETE", path, { dryRun: true })).status).toBe(400);
  expect(await node.lease(ip)).toMatchObject({ state: "leased" });
  expect((await askSocket(control, "DELETE", `${path}?dry_run=false`)).status).toBe(204);
  expect(await node.lease(ip)).toMatchObject({ state: "cooling" });
});
