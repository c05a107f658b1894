// The addresses of all nodes, from the central store: a page of them, one node's, and one by itself.

import { afterEach, beforeEach, expect, test } from "vitest";
import { STATIC_UNTIL } from "#core/ledger/static-lease.ts";
import { type SmallCluster, smallCluster } from "#test/kit/small-cluster.ts";
import { runHere } from "./run-here.ts";

let cluster: SmallCluster;
const run = (line: string) => runHere([...line.split(" "), "--store", cluster.address]);

beforeEach(async () => {
  cluster = await smallCluster();
  await run("cluster init --parent 10.1.0.0/16");
  await cluster.join("a", "10.1.100.0/23");
  await cluster.join("b", "10.1.10.0/24");
  const since = new Date(Date.now() - 7_200_000).toISOString();
  await cluster.lease("10.1.100.10", "a", { holder: "guest 52:54:00:00:00:01", since });
  await cluster.lease("10.1.100.9", "a", { state: "cooling" });
  await cluster.lease("10.1.101.1", "a");
  await cluster.lease("10.1.10.5", "b");
});

afterEach(() => cluster[Symbol.asyncDispose]());

test("leases --cluster lists them, and names those that are not where they belong", async () => {
  await cluster.lease("10.1.100.77", "b");
  await cluster.lease("10.1.200.1", "b");
  await cluster.put("/cocoon-net/pool/10.1.10.6", "[]");
  const { out, err } = await run("leases --cluster");
  expect(out).toBe(`IP           NODE  STATE    OWNER                    SINCE    UNTIL  NAME
10.1.10.5    b     leased   -                        -        -      -
10.1.100.9   a     cooling  -                        -        -      -
10.1.100.10  a     leased   guest 52:54:00:00:00:01  2 h ago  -      -
10.1.100.77  b     leased   -                        -        -      -
10.1.101.1   a     leased   -                        -        -      -
10.1.200.1   b     leased   -                        -        -      -
`);
  expect(err).toContain("/cocoon-net/pool/10.1.10.6 is invalid");
  expect(err).toContain(
    "conflict: 10.1.100.77: b has it, but it lies in 10.1.100.0/23 of a\nconflict: 10.1.200.1: b has it, but it lies in no node's block\n",
  );
  expect((await run("leases --node a --state leased -o json")).out).toContain('"10.1.101.1"');
  const ips = async (line: string) => (await run(line)).out.match(/^10\S+/gm);
  expect(await ips("leases --node a")).toEqual([
    "10.1.100.9",
    "10.1.100.10",
    "10.1.100.77",
    "10.1.101.1",
  ]);
  expect(await run("leases --node c")).toMatchObject({ code: 4 });
});

test("a MAC without separators is found, unless it is also a name", async () => {
  await cluster.lease("10.1.100.20", "a", { mac: "52:54:00:12:34:56" });
  for (const command of ["leases", "why"])
    expect((await run(`${command} --cluster 525400123456`)).out).toContain("10.1.100.20");
  await cluster.lease("10.1.10.7", "b", { name: "525400123456" });
  const named = await run("why --cluster 525400123456");
  expect(named.out.match(/^address +\S+/gm)).toEqual([expect.stringContaining("10.1.10.7")]);
});

test("why finds a reservation of the cluster, and a static lease has no end", async () => {
  await cluster.put(cluster.central.keys.reserved("db"), '{"name":"db","ip":"10.1.10.9"}');
  for (const subject of ["db", "10.1.10.9"])
    expect((await run(`why --cluster ${subject}`)).out).toMatch(/^reserved +for VM db$/m);
  await cluster.lease("10.1.10.9", "b", { expiry: new Date(STATIC_UNTIL).toISOString() });
  expect((await run("leases --cluster 10.1.10.9")).out).toContain("static");
});

test("a page has a thousand, and says where the next begins", async () => {
  const { store, keys } = cluster.central;
  for (let part = 0; part < 11; part++) {
    const changes = Array.from({ length: 100 }, (_, host) => ({
      key: `${keys.pool()}10.1.${part + 100}.${host}`,
      value: JSON.stringify({ node: "a", epoch: 1 }),
    }));
    await store.transaction({ id: `${part}`, conditions: [], changes });
  }
  const seen = new Set<string>();
  let next: string | undefined;
  const sizes: number[] = [];
  do {
    const page = await run(
      `leases --cluster -o json${next === undefined ? "" : ` --after ${next}`}`,
    );
    const answer: { leases: { ip: string }[]; next?: string } = JSON.parse(page.out);
    sizes.push(answer.leases.length);
    for (const { ip } of answer.leases) seen.add(ip);
    ({ next } = answer);
    if (next !== undefined) expect(page.err).toContain(`--cluster --after ${next}\n`);
  } while (next !== undefined);
  expect([sizes, seen.size]).toEqual([[1_000, 101], 1_101]);

  await cluster.lease("10.1.10.5", "b", { name: "shop/db-0" });
  await cluster.lease("10.1.110.99", "a", { name: "shop/db-1" });
  expect((await run("leases --cluster db-")).out).toMatch(/NAME\n.*db-0\n.*db-1\n$/);
});

test("why names the node, where no broker runs or the store is asked for", async () => {
  const lines = (text: string) => text.split("\n").map((line) => line.replace(/ {2,}/, ": "));
  const found = await run("why 10.1.100.10 --socket /nowhere/b.sock");
  expect(lines(found.out)).toEqual([
    "address: 10.1.100.10",
    "block: 10.1.100.0/23 of a",
    "state: leased",
    "node: a",
    "owner: guest 52:54:00:00:00:01",
    expect.stringMatching(/^since: 2 h ago \(/),
    "of a: alive",
    "",
  ]);
  await cluster.lease("10.1.100.77", "b");
  expect((await run("why 10.1.100.77 --cluster")).out).toMatch(
    /^conflict +b has it, but it lies in 10.1.100.0\/23 of a$/m,
  );
  expect((await run("why 10.1.10.9 --cluster")).out).toMatch(/^state +free/m);
  const [from, to] = ["a", "b"].map((node) => ({ node, epoch: 1 }));
  const home = { subnet: "10.1.100.0/23", gateway: "10.1.100.1" };
  const since = new Date(Date.now() - 2 * 3_600_000).toISOString();
  const move = { step: "moving", from, to, home, places: [], since };
  await cluster.put("/cocoon-net/moves/10.1.100.9", move);
  expect((await run("why 10.1.100.9 --cluster")).out).toMatch(/^moving +from a to b, begun 2 h/m);
  expect(await run("why ten --cluster")).toMatchObject({ code: 4 });
});

test.each([
  ["", / 10\.1\.10\.7 leased by guest 1 on b\n$/],
  [" -o json", /^\{"at":"[^"]+",.*"event":"address.changed","ip":"10.1.10.7"\}\n$/],
])("events --cluster%s tells what happens until it is interrupted", async (output, line) => {
  const began = Promise.withResolvers<void>();
  const told = Promise.withResolvers<void>();
  const args = `events --cluster${output} --store ${cluster.address}`.split(" ");
  const running = runHere(args, undefined, ({ out, err }) => {
    if (err !== "") began.resolve();
    if (out !== "") told.resolve();
  });
  await began.promise;
  await cluster.lease("10.1.10.7", "b", { holder: "guest 1" });
  await told.promise;
  process.emit("SIGINT");
  const { code, out } = await running;
  expect([code, out]).toEqual([0, expect.stringMatching(line)]);
});

test("with a prefix, leases --cluster and why --cluster know both addresses", async () => {
  await run("cluster edit --ipv6-prefix fd00:1::/112");
  expect((await run("leases --cluster fd00:1::a05")).out).toMatch(
    /NAME +IPV6\n10\.1\.10\.5 .* fd00:1::a05\n$/,
  );
  expect(JSON.parse((await run("why fd00:1::a05 --cluster -o json")).out)).toMatchObject({
    ip: "10.1.10.5",
    ipv6: "fd00:1::a05",
    lease: { node: "b" },
  });
});
