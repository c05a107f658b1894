// doctor names breaks inside a guest, on the uplink and beyond the router, and raises no alarm for what only looks like one.

import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { Finding } from "#core/problems/finding.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { followRemedy } from "#test/kit/remedies.ts";
import { everyNth } from "#test/kit/sweep.ts";
import { openLooseTap } from "#test/kit/tap.ts";
import { FAR, FAR_DNS, type Lab, startLab } from "./cut-off.ts";
import { startTapGuest } from "./tap-guest.ts";

const SERVER = `${FAR}:8080`;
let lab: Lab;
let vm: Awaited<ReturnType<typeof startTapGuest>>;
beforeAll(async () => {
  await using undo = new AsyncDisposableStack();
  lab = undo.use(await startLab());
  vm = undo.use(await startTapGuest(lab.node, "box", mac(2)));
  const kept = undo.move();
  return () => kept.disposeAsync();
});

type Place = "node" | "router" | "far" | "vm" | "pod";
type Break = readonly [place: Place, cut: string, mend: string];

async function stage(...[place, cut, mend]: Break) {
  const { node, far, pod } = lab;
  const where = {
    node: node.namespace,
    router: node.uplink,
    far,
    vm: vm.namespace,
    pod: pod.namespace,
  };
  const run = (script: string) => lab.sh(script, place === "pod" ? pod : vm, where[place]);
  await run(cut);
  onTestFinished(async () => {
    await run(mend);
    await lab.sh("ip neighbour flush all");
    await expect.poll(() => lab.reaches(vm)).toBe(true);
  });
}
const rule = (place: Place, words: string): Break => [
  place,
  `iptables -I ${words}`,
  `iptables -D ${words}`,
];
const DEFAULT_ROUTE = "ip route replace default via $GW";
const NO_CARRIER: Break = ["router", "ip link set router0 down", "ip link set router0 up"];
const DEAD_ROUTER: Break = [
  "router",
  "ip address flush router0",
  "ip address add $ROUTER/24 dev router0",
];
const NO_FORWARDING: Break = [
  "router",
  "sysctl -qw net.ipv4.ip_forward=0",
  "sysctl -qw net.ipv4.ip_forward=1",
];
const NO_PINGS = rule("far", "INPUT -p icmp -j DROP");
const BLACK_HOLE = rule("router", "FORWARD -m length --length 1401:65535 -j DROP");
const policy = (rules: string): Break => [
  "node",
  `nft 'table inet own { chain c { type filter hook forward priority 5; policy drop; ${rules} }; }'`,
  "nft delete table inet own",
];

describe("doctor", () => {
  async function complaints() {
    const { code, stdout } = await lab.node.tryCocoonNet("doctor", "--no-cloud", "-o", "json");
    const all: Finding[] = JSON.parse(stdout);
    const found = all.filter(({ state, check }) => state !== "ok" && check !== "container runtime");
    return { code, found: found.map(({ state, check, detail }) => `${state} ${check}: ${detail}`) };
  }

  test("finds nothing on the healthy node", async () => {
    expect(await complaints()).toEqual({ code: 0, found: [] });
  });

  test.each(
    everyNth<[RegExp, ...Break]>(2, [
      [/^problem uplink: the link eth0 has no carrier/, ...NO_CARRIER],
      [/^problem uplink: the router 192.0.2.1 does not answer ARP/, ...DEAD_ROUTER],
      [/^problem uplink: .*nothing beyond 192.0.2.1 answers/, ...NO_FORWARDING],
      [/^problem uplink: .*nothing beyond/, ...rule("router", "FORWARD -j REJECT")],
      [/^problem other firewalls: .*table inet own, chain c: policy drop/, ...policy("")],
      [
        /^problem other firewalls: replies from eth0 .*policy drop/,
        ...policy("iifname cni0 accept; ct state new accept;"),
      ],
      [
        /^problem host settings: .*no route from/,
        "node",
        "ip route del default",
        "ip route add default via $ROUTER",
      ],
      [
        /^problem uplink: the link eth0 is down/,
        "node",
        "ip link set eth0 down",
        "ip link set eth0 up; ip route add default via $ROUTER",
      ],
      [
        /^problem uplink: the qdisc of eth0/,
        "node",
        "tc qdisc add dev eth0 root tbf rate 8bit burst 1600 limit 99999; ping -qc 9 -i 0 -W 0.1 -s 1400 $ROUTER || true",
        "tc qdisc del dev eth0 root",
      ],
      [/^warning guest dns: .*does not answer queries/, ...rule("far", "INPUT -p udp -j DROP")],
      [
        /^warning other firewalls: packets from cni0/,
        ...policy("ct state established accept; iifname eth0 accept; udp dport 53 accept;"),
      ],
    ]),
  )("has one finding, %s", async (finding, ...cut) => {
    await stage(...cut);
    expect(await complaints()).toEqual({
      code: finding.source.startsWith("^problem") ? 7 : 0,
      found: [expect.stringMatching(finding)],
    });
  });

  test("a firewall that forwards only pings, as ufw does, is a problem", async () => {
    await stage(...policy("ct state established accept; ip protocol icmp accept;"));
    expect(await complaints()).toEqual({
      code: 7,
      found: [expect.stringMatching(/^problem other firewalls: packets from cni0/)],
    });
  });

  const from = "doctor --no-cloud";
  test("a wrong entry for the router is deleted by the printed command", async () => {
    await stage(
      "node",
      `ip neighbour replace $ROUTER dev eth0 lladdr ${mac(77)} nud permanent`,
      "true",
    );
    await followRemedy(lab.node, "uplink/wrong-router", { from });
  });

  test("the remedy for a policy that drops lets connections out, and a second one says that it opens VMs", async () => {
    await stage(...policy(""));
    await followRemedy(lab.node, "other firewalls/accept", { from });
    expect(await lab.reaches(vm)).toBe(true);
    await lab.sh("ip route add $IP via 192.0.2.2", vm, lab.node.uplink);
    const isOpen = async () =>
      (await lab.node.uplink.attempt(["ping", "-c1", "-W0.5", vm.ip])).code === 0;
    expect(await isOpen()).toBe(false);
    await followRemedy(lab.node, "other firewalls/accept-inbound", { from });
    await expect.poll(isOpen).toBe(true);
  });
});

describe("doctor --traffic SUBJECT", () => {
  async function expectFault(cause: RegExp, subject = "box", words = ["--to", SERVER]) {
    const { code, faults } = await lab.trace(subject, ...words);
    expect(faults).not.toEqual([]);
    for (const { detail } of faults) expect(detail).toMatch(cause);
    expect(code).toBe(7);
  }

  test.each(
    everyNth<[RegExp, ...Break]>(2, [
      [
        /guest on tap-box does not answer ARP/,
        "vm",
        "ip -4 address flush eth0",
        `ip address add $IP/24 dev eth0; ${DEFAULT_ROUTE}`,
      ],
      [/no route there through/, "vm", "ip route del default", DEFAULT_ROUTE],
      [
        /no route there through|inside the container.*ENETUNREACH/,
        "pod",
        "ip route del default",
        DEFAULT_ROUTE,
      ],
      [
        /has a wrong MAC for 10.94.0.1/,
        "vm",
        `ip neighbour replace $GW dev eth0 lladdr ${mac(77)} nud permanent`,
        "ip neighbour del $GW dev eth0",
      ],
      [/^TCP from inside the container/, ...rule("pod", "OUTPUT -p tcp --syn -j DROP")],
      [
        /not 198.51.100.10, so it has no route/,
        "vm",
        `ip route add blackhole ${FAR}`,
        `ip route del ${FAR}`,
      ],
      [
        /^DNS query .*dropped in table ip filter.*dport 53/,
        ...rule("node", "FORWARD -s $IP -p udp --dport 53 -j DROP"),
      ],
      [/^DNS query .*no reply came/, ...rule("far", "INPUT -p udp -j DROP")],
      [/^DNS query .*nothing listens/, ...rule("far", "INPUT -p udp -j REJECT")],
      [/^ping of 1460 bytes: .*smaller MTU/, ...BLACK_HOLE],
      [
        /router 192.0.2.1 does not answer ARP|192.0.2.1 does not answer ARP on eth0/,
        ...DEAD_ROUTER,
      ],
      [
        /192.0.2.1 reports that it has no route/,
        "router",
        `ip route add throw ${FAR}`,
        `ip route del ${FAR}`,
      ],
      [
        /route 198.51.100.0\/28 of docker0 covers/,
        "node",
        "ip link add docker0 up type bridge; ip address add 198.51.100.2/28 dev docker0; iptables -I FORWARD -o docker0 -j DROP",
        "ip link del docker0; iptables -D FORWARD -o docker0 -j DROP",
      ],
    ]),
  )("names %s", async (cause, ...cut) => {
    await stage(...cut);
    if (cut[1].includes("default"))
      expect(await lab.reaches(cut[0] === "pod" ? lab.pod : vm)).toBe(false);
    await expectFault(cause, cut[0] === "pod" ? "web" : "box");
  });

  test("names a hypervisor that hangs, also when the node's ARP entry has expired", async () => {
    vm.hypervisor.isPaused = true;
    onTestFinished(() => void (vm.hypervisor.isPaused = false));
    await expectFault(/no process reads the frames on tap-box/);
    await lab.sh("ip neighbour flush dev cni0");
    const { stdout } = await lab.node.tryCocoonNet("doctor", "--traffic", "box");
    expect(stdout).toMatch(/\nVerdict: box has a fault on the path .*: no process reads .*\.\n$/);
  });

  test("finds lost large packets where the server ignores pings", async () => {
    await stage(...NO_PINGS);
    await stage(...BLACK_HOLE);
    await expectFault(/^TCP of 1460 bytes: .*smaller MTU/);
  });

  test("finds a dead uplink without --to", async () => {
    await stage(...NO_CARRIER);
    await expectFault(/eth0 has no carrier/, "web", []);
  });

  test.each(
    everyNth<[string, ...Break]>(2, [
      ["ARP; the guest ignores pings", ...rule("vm", "INPUT -p icmp -j DROP")],
      ["its own route to other hosts", ...rule("vm", "INPUT ! -s 10.94.0.0/24 -j DROP")],
      [
        "its own route to other hosts",
        ...rule("vm", "INPUT -m conntrack --ctstate NEW,INVALID -j DROP"),
      ],
      ["TCP of 1460 bytes", ...NO_PINGS],
      [
        "ping of 1300 bytes",
        "router",
        `ip route add ${FAR} dev wan mtu lock 1300`,
        `ip route del ${FAR}`,
      ],
      [
        "ping of 1340 bytes",
        "router",
        `nft 'table ip t { chain c { type filter hook forward priority 0; tcp flags syn tcp option maxseg size set 1300; meta length > 1340 drop; }; }'`,
        "nft delete table ip t",
      ],
    ]),
  )("raises no alarm, and shows: %s", async (shown, ...setting) => {
    await stage(...setting);
    const { code, stdout } = await lab.node.tryCocoonNet(
      "doctor",
      "--traffic",
      "box",
      "--to",
      SERVER,
    );
    expect(stdout).toContain(shown);
    expect(stdout).toMatch(/\nVerdict: no fault was found for box /);
    expect(code).toBe(0);
  });

  test("does not blame the route of a VM or pod that has another network", async () => {
    const second = "ip link add net1 up type bridge; ip route replace default dev net1";
    const mend = `ip link del net1; ${DEFAULT_ROUTE}`;
    await stage("pod", second, mend);
    await stage("vm", second, mend);
    using _ = openLooseTap(lab.node, "tap-other");
    for (const subject of ["box", "web"]) {
      const { code, rows } = await lab.trace(subject);
      expect(rows.find(({ detail }) => detail.startsWith("its own route"))?.result).toBe("skipped");
      expect(code).toBe(0);
    }
  });

  test("--watch fails DNS queries that get no answer, and not syslog", async () => {
    const send = `while :; do busybox nslookup a.invalid ${FAR_DNS} & echo >/dev/udp/${FAR}/514; sleep 0.4; done`;
    await using _ = vm.namespace.spawn(["bash", "-c", send]);
    const watch = async () => {
      const { code, rows } = await lab.trace("box", "--watch", "1.5");
      return [
        code,
        ...[`${FAR_DNS}:53`, `${FAR}:514`].map((to) => rows.find((row) => row.to === to)?.result),
      ];
    };
    expect(await watch()).toEqual([0, "passes", "skipped"]);
    await stage(...rule("far", "INPUT -p udp -j DROP"));
    expect(await watch()).toEqual([7, "fails", "skipped"]);
  });
});
