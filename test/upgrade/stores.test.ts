// The central stores and the pools store of each release open whole, and their blocks stay taken.

import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { DIST } from "#test/kit/broker-process.ts";
import { fixtureJson, fixturePath, unpack } from "./fixture.ts";
import { RELEASES } from "./releases.ts";
import { addNode, openSite } from "./site.ts";
import { loadStore } from "./store-dump.ts";

/** What a later build must still show, apart from `ignored` keys. It may add conditions and reword their messages. */
const expected = (value: unknown, ...ignored: string[]) =>
  JSON.parse(JSON.stringify(value), (key, child) => {
    if (key === "message" || ignored.includes(key)) return undefined;
    return key === "conditions"
      ? expect.arrayContaining(child.map((one: object) => expect.objectContaining(one)))
      : child;
  });

describe.each(RELEASES.filter(({ hasCluster }) => hasCluster))("$commit", ({ commit }) => {
  test.each(["etcd", "redis"])("keys in %s", async (backend) => {
    await using stack = new AsyncDisposableStack();
    const site = await openSite(stack, backend);
    const { keys, printed } = fixtureJson(`${commit}/${backend}.json`);
    await loadStore(site, keys);
    const node = await addNode(site, 2, DIST);
    await node.startServer();
    // A silent node's status depends on today's date.
    printed.nodes = expected(printed.nodes, "status");
    for (const [line, output] of Object.entries(printed))
      expect(await node.json(line), line).toMatchObject(expected(output));
    await expect(node.cocoonNet("adopt", "--subnet", printed.nodes[0].subnets[0])).rejects.toThrow(
      "node-1",
    );
    expect(await node.json("claim main --length 28")).toMatchObject({
      status: { allocatedCIDR: "10.200.0.16/28" },
    });
  });
});

// Later releases write the embedded store as 382ccd24 does.
describe.each(["38001671", "a7482ab1", "382ccd24"])("%s", (commit) => {
  test.each(["folder", "backup"])("the embedded store, from its %s", async (source) => {
    await using stack = new AsyncDisposableStack();
    const node = await addNode(await openSite(stack), 1, DIST);
    const folder = join(node.paths.state, "serve");
    await mkdir(folder);
    if (source === "folder") await unpack(`${commit}/serve.tar.gz`, folder);
    else await node.cocoonNet("store", "restore", fixturePath(`${commit}/store.backup`));
    const server = await node.startServer();
    for (const { status, ...rest } of fixtureJson(`${commit}/objects.json`).items) {
      // A cool-down ends by the calendar. vm-release.test.ts checks it with a fixed clock.
      if (status?.coolDownUntil !== undefined) continue;
      const object = rest.spec.coolDownSeconds === undefined ? { ...rest, status } : rest;
      const { namespace, name } = object.metadata;
      const path = `/apis/${object.apiVersion}/${namespace ? `namespaces/${namespace}/` : ""}${object.kind.toLowerCase()}s/${name}`;
      expect((await server.get(path)).body, path).toMatchObject(
        expected(object, "resourceVersion"),
      );
    }
  });
});
