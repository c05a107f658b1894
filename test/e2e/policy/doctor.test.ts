// doctor names the policy that refuses a VM's packets.

import { expect, test } from "vitest";
import { PRIVATE, openSite } from "./site.ts";
import { probe } from "./wire.ts";

type Row = { to: string; result: string; detail: string; state: string };
const REFUSED = {
  result: "blocked",
  detail: expect.stringContaining("the policy public does not allow it"),
};

test("doctor --traffic names the policy, and --watch lists the refused destinations", async () => {
  await using site = await openSite({ config: { "vm-policy": "public" } });
  const vm = await site.boot(2);
  const doctor = async (words: string): Promise<Row[]> =>
    JSON.parse((await site.node.tryCocoonNet("doctor", ...words.split(" "), "-o", "json")).stdout);
  const rows = await doctor(`--traffic ${vm.ip} --to ${PRIVATE}:443`);
  expect(rows.find(({ to }) => to === "target")).toMatchObject(REFUSED);
  const inbound = (await doctor(`--traffic ${vm.ip}`)).filter(({ to }) => to === vm.ip);
  expect(inbound).toMatchObject([{ result: "passes" }, REFUSED]);

  const trying = setInterval(() => void probe(vm, "tcp", PRIVATE, 22), 200);
  const watched = await doctor(`--traffic ${vm.ip} --watch 2`).finally(() => clearInterval(trying));
  expect(watched.find(({ to }) => to === `${PRIVATE}:22`)).toMatchObject(REFUSED);

  // Its own test VMs get the default too.
  const paths = await doctor(`--traffic --to ${PRIVATE}:443`);
  expect(paths.filter(({ result }) => result === "fails")).toEqual([]);
  expect(JSON.stringify(await doctor("--platform local"))).not.toContain("cocoon-net-policy");
  expect(paths).toContainEqual(expect.objectContaining({ to: "vm2", ...REFUSED }));
});
