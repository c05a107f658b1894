// Random policies against a model of the manual's rules, by real packets on every path and in both families.

import { BlockList } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "vitest";
import { sh } from "#test/e2e/linux-vm.ts";
import { NODE_IP } from "#test/kit/node.ts";
import { randomOf } from "#test/kit/random.ts";
import { testSeed } from "#test/kit/seed.ts";
import { GATEWAY } from "#test/kit/serving-node.ts";
import { type Guest, OTHER_WEB, PRIVATE, WEB, openSite, six } from "./site.ts";
import { type End, PORTS, type Protocol, openFlow } from "./wire.ts";

const ROUNDS = process.env["TEST_SWEEPS"] === "whole" ? 40 : 4;
const PROBES = 120;
const LONGEST_ACK_DELAY_MS = 200;
const FORWARDED = 8_443;
const seed = testSeed();

type Rule = { address: string; length: number; protocol?: Protocol; ports?: [number, number] };
type Lists = { out: Rule[]; in: Rule[] };
type Place = End & { ip: string; kind: "vm" | "pod" | "node" | "outside" };
/** `to` and `port` are the real destination. `named` is the one that the sender asks for. */
type Path = {
  from: Place;
  to: Place;
  family: 4 | 6;
  protocol: Protocol;
  port: number;
  named?: [string, number];
};

const inFamily = (address: string, family: 4 | 6) => (family === 4 ? address : six(address));

const textOf = ({ address, length, protocol, ports }: Rule) =>
  `${address}/${length} ${[protocol, ports?.join("-")].filter(Boolean).join("/")}`;

function lists(rules: Rule[], protocol: Protocol, address: string, port: number): boolean {
  const family = address.includes(":") ? "ipv6" : "ipv4";
  return rules.some((rule) => {
    if (rule.address.includes(":") !== address.includes(":")) return false;
    const range = new BlockList();
    range.addSubnet(rule.address, rule.length, family);
    const [first, last] = rule.ports ?? [0, Infinity];
    return (
      range.check(address, family) &&
      (rule.protocol ?? protocol) === protocol &&
      port >= first &&
      port <= last
    );
  });
}

function isAllowed(
  path: Path,
  policyOf: (place: Place) => string,
  defined: Record<string, Lists>,
): boolean {
  const { from, to, family, protocol, port, named } = path;
  const [sender, receiver] = [policyOf(from), policyOf(to)];
  const destinations = [[to.ip, port] as const, ...(named ? [named] : [])];
  const mayLeave =
    sender === "open" ||
    (sender === "public" && [WEB, OTHER_WEB].includes(to.ip)) ||
    destinations.some(([address, number]) =>
      lists(defined[sender]?.out ?? [], protocol, inFamily(address, family), number),
    );
  const mayArrive =
    receiver === "open" ||
    from.kind === "node" ||
    lists(defined[receiver]?.in ?? [], protocol, inFamily(from.ip, family), port);
  return mayLeave && mayArrive;
}

test.each([
  { bridgeNetfilter: false, isolation: true },
  { bridgeNetfilter: true, isolation: true },
  { bridgeNetfilter: false, isolation: false },
  { bridgeNetfilter: true, isolation: false },
])("packets follow random policies (%o)", async ({ bridgeNetfilter, isolation }) => {
  const random = randomOf(seed + 2 * +bridgeNetfilter + +isolation);
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)]!;
  const settings = { "guest-isolation": isolation };
  await using site = await openSite({ ipv6: true, bridgeNetfilter, config: settings });
  const guests: Guest[] = [await site.boot(12), await site.boot(13), await site.boot(14)];
  const vms = guests.map((vm) => ({ ...vm, kind: "vm" as const }));
  const pod: Place = { ...(await site.addPod()), kind: "pod" };
  const [gateway, uplink] = [GATEWAY, NODE_IP].map((ip): Place => ({
    ...site.node,
    ip,
    kind: "node",
  }));
  const outside = [WEB, OTHER_WEB, PRIVATE].map((ip): Place => ({
    ...site.outside,
    ip,
    kind: "outside",
  }));
  const places = [...vms, pod, gateway!, uplink!, ...outside];
  const forwarding = ([4, 6] as const).flatMap((family) => {
    const [tool, vm] = [family === 4 ? "iptables" : "ip6tables", inFamily(vms[0]!.ip, family)];
    const to = family === 4 ? vm : `[${vm}]`;
    return [
      ...["tcp", "udp"].map(
        (protocol) =>
          `${tool} -t nat -A PREROUTING -d ${inFamily(NODE_IP, family)} -p ${protocol} --dport ${FORWARDED} -j DNAT --to ${to}:443`,
      ),
      `${tool} -t nat -A POSTROUTING -d ${vm} -m conntrack --ctstate DNAT -j MASQUERADE`,
    ];
  });
  await sh(site.node, forwarding.join("\n"));

  function randomRule(): Rule {
    const [family, { ip }] = [pick([4, 6] as const), pick(places)];
    const network = inFamily(ip.replace(/\d+$/, "0"), family);
    const [address, length] = pick<[string, number]>([
      [inFamily(ip, family), family === 4 ? 32 : 128],
      [network, family === 4 ? 24 : 120],
      [family === 4 ? "0.0.0.0" : "::", 0],
    ]);
    const [protocol, port] = [
      pick([undefined, "tcp", "udp"] as const),
      pick([...PORTS, FORWARDED]),
    ];
    const ports =
      protocol && pick<[number, number] | undefined>([undefined, [port, port], [1, port]]);
    return { address, length, ...(protocol && { protocol }), ...(ports && { ports }) };
  }
  function randomPath(): Path {
    const from = pick([...vms, ...vms, pod, gateway!, outside[0]!]);
    const common = { from, family: pick([4, 6] as const), protocol: pick(["tcp", "udp"] as const) };
    if (random() < 0.15 && from !== vms[0] && from !== gateway)
      return { ...common, to: vms[0]!, port: 443, named: [NODE_IP, FORWARDED] };
    const to = pick(
      (from.kind === "vm" ? places : [...vms, pod]).filter((place) => place !== from),
    );
    return to === undefined ? randomPath() : { ...common, to, port: pick(PORTS) };
  }
  const describe = ({ from, to, family, protocol, port, named }: Path) =>
    `${from.ip} to ${to.ip} ${protocol}/${port} IPv${family}${named ? " forwarded" : ""}`;
  const open = (path: Path) => {
    const [address, port] = path.named ?? [path.to.ip, path.port];
    return { path, flow: openFlow(path.from, path.protocol, inFamily(address, path.family), port) };
  };

  using flows = new DisposableStack();
  let lasting: ReturnType<typeof open>[] = [];
  const seen = new Set<string>();
  for (let round = 0; round <= ROUNDS; round++) {
    const some = () => Array.from({ length: pick([0, 2, 5, 9]) }, randomRule);
    const defined: Record<string, Lists> = {
      a: { out: some(), in: some() },
      b: { out: some(), in: some() },
    };
    const names = ["open", "closed", "public", "a", "a", "b", "b"];
    // The first round has no policy. Its connections began before the node had a rule.
    const byDefault = round === 0 ? "open" : pick([...names, "open", "open"]);
    const own = new Map<Place, string>(
      vms.map((vm) => [vm, round === 0 ? "" : pick([...names, "", ""])]),
    );
    const policies = Object.fromEntries(
      Object.entries(defined).map(([name, both]) => [
        name,
        { out: both.out.map(textOf), in: both.in.map(textOf) },
      ]),
    );
    if (round > 0) {
      // A delayed ACK between the reload and the last change would meet a policy that the model does not know.
      await delay(LONGEST_ACK_DELAY_MS);
      await site.reload({ ...settings, "vm-policy": byDefault, policies });
      // The call returns when the kernel has the reloaded rules.
      await site.node.broker.ask("PUT", "/v1/vms/idle", {
        macs: ["52:54:00:00:00:99"],
        policy: "a",
      });
      for (const vm of vms) await site.setPolicy(vm, own.get(vm)!);
    }
    const policyOf = (place: Place) => (place.kind === "vm" ? own.get(place) || byDefault : "open");
    const all = [...lasting, ...Array.from({ length: PROBES }, () => open(randomPath()))];
    for (const { flow } of all.slice(lasting.length)) flows.use(flow);
    // The node cannot tell who opened a connection that it has not tracked, so it drops the packets without a reset.
    // br_netfilter sends a reset from the translated address, and the client ignores it.
    const mayBeSilent = (path: Path, at: number) =>
      at < lasting.length &&
      (!bridgeNetfilter || path.named !== undefined) &&
      path.protocol === "tcp" &&
      [path.from, path.to].every(({ kind }) => kind === "vm" || kind === "pod") &&
      !isAllowed(path, policyOf, defined);
    const outcomes = await Promise.all(
      all.map(({ path, flow }, at) => flow.exchange(mayBeSilent(path, at) ? 500 : undefined)),
    );
    const wrong = all.flatMap(({ path }, at) => {
      const wanted = isAllowed(path, policyOf, defined) ? "answered" : "refused";
      const age = at < lasting.length ? "open" : "new";
      seen.add(`${age} ${wanted}`);
      return outcomes[at] === wanted || (outcomes[at] === "silent" && mayBeSilent(path, at))
        ? []
        : `${age}: ${describe(path)} was ${outcomes[at]}, not ${wanted}`;
    });
    expect(wrong, JSON.stringify({ round, byDefault, own: [...own.values()], policies })).toEqual(
      [],
    );
    lasting = all.filter((_, at) => outcomes[at] === "answered").slice(-PROBES);
  }
  expect([...seen].toSorted()).toEqual([
    "new answered",
    "new refused",
    "open answered",
    "open refused",
  ]);
  expect(await site.problems()).toEqual([]);
});
