// A node with cluster-names follows the trusted VM names of the other nodes.

import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Mac } from "#core/address/address.ts";
import { startBroker } from "#test/kit/broker-process.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { oneOf } from "#test/kit/sweep.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { addPod } from "./runtime.ts";

const mac = (number: number) => `52:54:00:49:03:0${number}` as Mac;
const fileOf = (node: LocalNode) => join(node.paths.state, "hosts/cluster");

test.each(oneOf(Object.keys(centralServers)))("%s: names come, change and go", async (kind) => {
  await using undo = new AsyncDisposableStack();
  const { nodes } = undo.use(await localCluster(kind, [["--cluster-names"], []]));
  const [one, two] = [nodes[0]!, nodes[1]!];
  const has = (...lines: string[]) =>
    waitFor(
      async () => {
        const text = await readFile(fileOf(one), "utf8").catch(() => "");
        return text.trim().split("\n").slice(1).join() === lines.join();
      },
      { what: lines.join() },
    );
  const [here, there] = [undo.use(openVms(one)), undo.use(openVms(two))];
  const { pod } = undo.use(await namespaces("pod"));
  await addPod(two, { id: "pod", namespace: pod });
  const [app, db] = [await here.boot(mac(1)), await there.boot(mac(2)), await there.boot(mac(3))];
  await one.cocoonNet("vm", "set", "app", "--mac", mac(1));
  await two.cocoonNet("vm", "set", "db", "--mac", mac(2));
  await has(`${app} app`, `${db} db`);
  expect(existsSync(fileOf(two))).toBe(false);

  await two.cocoonNet("vm", "remove", "db");
  await has(`${app} app`);
  await two.cocoonNet("vm", "set", "app", "--mac", mac(2));
  await waitFor(async () => (await one.tryCocoonNet("status")).stdout.includes('"app"'), {
    what: "the collision",
  });
  await has(`${app} app`);

  await one.broker.stop();
  undo.use(await startBroker({ ...one, flags: [] }));
  await waitFor(() => !existsSync(fileOf(one)), { what: "the unused file to go" });
});
