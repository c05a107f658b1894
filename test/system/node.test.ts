// Node set-up on a real kernel: made, made twice, repaired, and taken away without a trace.

import { describe, expect, it } from "vitest";
import { ip } from "#core/address/address.ts";
import { applyNode } from "#broker/node/apply.ts";
import { describeStep } from "#broker/node/step.ts";
import { teardownNode } from "#broker/node/teardown.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { enterFreshNamespace, run } from "#test/kit/fresh-namespace.ts";
import { network, openNode, openNodeHere, rulesOf, snapshot } from "./node-fixture.ts";

const REPAIR = { what: "the repair" };

const macOf = (link: string): string | undefined =>
  /link\/ether (\S+)/.exec(run(`ip link show ${link}`))?.[1];

describe("set-up", () => {
  it("makes bridge, address, settings and rules; a second time it changes nothing", async () => {
    await using node = openNode();
    const first = await applyNode(network, node.ports);
    expect(first.problems).toEqual([]);
    expect(first.made.map(describeStep)[0]).toBe(
      "make the bridge cni0 (mtu 1460, mac 02:cc:0a:09:00:01)",
    );
    expect(run("ip address show cni0")).toContain("inet 10.9.0.1/24 brd 10.9.0.255");
    expect(run("ip link show cni0")).toContain("mtu 1460");
    expect(run("sysctl -n net.ipv4.ip_forward").trim()).toBe("1");
    expect(run("sysctl -n net.ipv4.conf.cni0.rp_filter").trim()).toBe("0");
    const before = snapshot();
    expect((await applyNode(network, node.ports)).made).toEqual([]);
    expect(snapshot()).toEqual(before);
  });

  it("serves an IPv6 subnet too", async () => {
    await using node = openNode();
    const six = {
      ...network,
      gateway: ip("fd00:9::1"),
      subnet: { family: 6, base: 0xfd00_0009n << 96n, length: 64 } as const,
      dropCidrs: [],
    };
    expect((await applyNode(six, node.ports)).problems).toEqual([]);
    expect(run("ip address show cni0")).toContain("inet6 fd00:9::1/64 scope global nodad");
    expect((await applyNode(six, node.ports)).made).toEqual([]);
  });

  it("goes on after what cannot be, and names it", async () => {
    await using node = openNode();
    const { problems } = await applyNode({ ...network, secondaryNics: ["eth7"] }, node.ports);
    expect(problems.map((problem) => problem.item)).toEqual([
      "sysctl net.ipv4.conf.eth7.rp_filter",
    ]);
    expect(run("sysctl -n net.ipv4.ip_forward").trim()).toBe("1");
  });
});

describe("an existing bridge", () => {
  it("of someone else stays byte for byte as it was", async () => {
    await using node = openNode();
    run("ip link add cni0 type bridge");
    run("ip address add 10.244.0.1/24 dev cni0");
    run("ip link add vethflannel type veth peer name inside");
    run("ip link set vethflannel master cni0");
    const before = snapshot();
    await expect(applyNode(network, node.ports)).rejects.toMatchObject({
      code: "foreign-bridge",
      message:
        "the bridge cni0 belongs to another program: addresses 10.244.0.1/24; ports vethflannel",
      hint: expect.stringContaining("--bridge"),
    });
    expect(snapshot()).toEqual(before);
  });

  it("of the Go version is taken over, keeps its ports, and is not deleted at the end", async () => {
    await using node = openNode();
    run("sysctl -qw net.ipv6.conf.default.disable_ipv6=1");
    run("ip link add vethguest type veth peer name inside");
    run("ip link add cni0 type bridge");
    run("ip address add 10.9.0.1/24 dev cni0");
    for (const link of ["inside", "vethguest", "cni0"]) run(`ip link set ${link} up`);
    run("ip link set vethguest master cni0");
    await waitFor(() => run("ip link show cni0").includes("state UP"), REPAIR);
    const before = snapshot();
    expect((await applyNode(network, node.ports)).problems).toEqual([]);
    expect(run("ip link show cni0")).toContain("mtu 1460");
    expect(run("ip -o link show master cni0")).toContain("vethguest");
    await teardownNode(network, node.ports, node.routes);
    expect(snapshot()).toEqual(before);
  });

  it("that was taken over keeps the MAC by which guests know it, whatever port joins and whoever sets another", async () => {
    await using node = openNode();
    run("ip link add guest address 02:5e:00:00:00:07 type veth peer name inside");
    run("ip link add cni0 type bridge");
    run("ip address add 10.9.0.1/24 dev cni0");
    run("ip link set guest master cni0");
    const mac = macOf("cni0");
    await node.keep().apply();
    run("ip link add lower address 02:00:00:00:00:01 type veth peer name other");
    run("ip link set lower master cni0");
    expect(macOf("cni0")).toBe(mac);
    run("ip link set cni0 address 02:5e:00:00:00:99");
    await waitFor(() => macOf("cni0") === mac, REPAIR);
  });

  it("whose last port left gets a MAC, also where an earlier release kept the all-zero one", async () => {
    await using node = openNode();
    run("ip link add cni0 type bridge");
    run("ip link add old master cni0 type veth peer name inside");
    run("ip link delete old");
    expect(macOf("cni0")).toBe("00:00:00:00:00:00");
    await applyNode(network, node.ports);
    expect(macOf("cni0")).toBe("02:cc:0a:09:00:01");
    expect(node.ports.memory.load().takenOver?.mac).toBe("00:00:00:00:00:00");
    run("ip link set cni0 address 02:5e:00:00:00:99");
    await applyNode(network, node.ports);
    expect(macOf("cni0")).toBe("02:cc:0a:09:00:01");
  });

  it("that was taken over is still ours when its address was removed by hand", async () => {
    await using node = openNode();
    run("ip link add cni0 type bridge");
    run("ip address add 10.9.0.1/24 dev cni0");
    run("ip link add vethguest type veth peer name inside");
    run("ip link set vethguest master cni0");
    await applyNode(network, node.ports);
    run("ip address flush dev cni0");
    const { made } = await applyNode(network, node.ports);
    expect(made.map(describeStep)).toEqual(["add 10.9.0.1/24 to cni0"]);
  });
});

describe("drift", () => {
  it("a bridge of ours gets its own MAC back", async () => {
    await using node = openNode();
    await node.keep().apply();
    const mac = macOf("cni0");
    run("ip link set cni0 address 02:5e:00:00:00:99");
    await waitFor(() => macOf("cni0") === mac, REPAIR);
  });

  it("a bridge deleted while running is made again, and routes work on it", async () => {
    await using node = openNode();
    await node.keep().apply();
    run("ip link delete cni0");
    await waitFor(() => run("ip -o -4 address").includes("cni0"), REPAIR);
    await waitFor(() => run("ip link show cni0").includes(",UP"), REPAIR);
    expect(await node.routes.apply([{ op: "add", ip: ip("10.9.0.5") }])).toEqual([undefined]);
  });

  it("a sysctl changed by hand is set again", async () => {
    await using node = openNode();
    await node.keep().apply();
    run("sysctl -qw net.ipv4.ip_forward=0");
    await waitFor(() => run("sysctl -n net.ipv4.ip_forward").trim() === "1", REPAIR);
  });

  it.each(["nft", "legacy"] as const)(
    "iptables flushed by hand come back (%s)",
    async (backend) => {
      enterFreshNamespace();
      run("ip link add uplink type veth peer name outside");
      run(`iptables-${backend} -A FORWARD -s 203.0.113.9/32 -j DROP`);
      await using node = openNodeHere();
      await node.keep().apply();
      const other = backend === "nft" ? "legacy" : "nft";
      expect(rulesOf(other)).not.toContain("COCOON-NET");
      const whole = rulesOf(backend);
      expect(whole).toContain(
        "-A FORWARD -s 203.0.113.9/32 -j DROP\n-A FORWARD -j COCOON-NET-FORWARD",
      );
      run(`iptables-${backend} -F COCOON-NET-FORWARD`);
      run(`iptables-${backend} -t nat -F POSTROUTING`);
      await waitFor(() => rulesOf(backend) === whole, REPAIR);
    },
  );
});

/** Rules of others that differ from the Go version's by one word stand among them. */
const GO_RULES = {
  filter: [
    "FORWARD -d 198.51.100.0/24 -i cni0 -m comment --comment cocoon-net-drop -j DROP",
    "FORWARD -i uplink -o cni0 -j ACCEPT",
    "FORWARD -i cni0 -o uplink -j ACCEPT",
    "FORWARD -i cni0 -o cni0 -j ACCEPT",
  ],
  nat: ["POSTROUTING -s 10.9.0.0/24 ! -o cni0 -j MASQUERADE"],
};
const OTHERS = {
  filter: [
    "FORWARD -d 198.51.100.0/24 -i cni0 -j DROP",
    "FORWARD -i cni1 -o cni1 -j ACCEPT",
    "INPUT -i cni0 -j ACCEPT",
  ],
  nat: ["POSTROUTING -s 10.8.0.0/24 ! -o cni0 -j MASQUERADE"],
};

describe("the Go version's rules", () => {
  const goNode = { ...network, secondaryNics: ["uplink"] };
  const plant = (rules: typeof OTHERS) => {
    for (const table of ["filter", "nat"] as const)
      for (const rule of rules[table]) run(`iptables -t ${table} -A ${rule}`);
  };
  const standing = () =>
    rulesOf("nft")
      .split("\n")
      .filter((line) => line.startsWith("-A") && !line.includes("COCOON-NET"))
      .toSorted();
  const others = () => [...OTHERS.filter, ...OTHERS.nat].map((rule) => `-A ${rule}`).toSorted();

  it("give way to ours, and nobody else's do", async () => {
    await using node = openNode();
    plant(GO_RULES);
    plant(OTHERS);
    expect((await applyNode(goNode, node.ports)).problems).toEqual([]);
    expect(standing()).toEqual(others());
    plant(GO_RULES);
    const { made } = await applyNode(goNode, node.ports);
    expect(made.map(describeStep)).toEqual([
      expect.stringMatching(/COCOON-NET-FORWARD .* in the place of .*-i cni0 -o cni0 -j ACCEPT/),
      expect.stringMatching(/COCOON-NET-POSTROUTING .* in the place of -s .* -j MASQUERADE/),
    ]);
    expect(standing()).toEqual(others());
  });

  it("stay where iptables are not ours to manage, until the teardown", async () => {
    await using node = openNode();
    plant(GO_RULES);
    plant(OTHERS);
    const before = standing();
    await applyNode({ ...goNode, manageIptables: false, dropCidrs: [] }, node.ports);
    expect(standing()).toEqual(before);
    // Handed over to the Go version, whose daemon has just written them.
    await teardownNode(goNode, node.ports, node.routes, "rules");
    expect(standing()).toEqual(before);
    expect((await teardownNode(goNode, node.ports, node.routes)).problems).toEqual([]);
    expect(standing()).toEqual(others());
  });
});

describe("teardown", () => {
  it.each(["nft", "legacy"] as const)(
    "leaves links, routes, rules and sysctls as they were (%s)",
    async (backend) => {
      await using node = openNode();
      run(`iptables-${backend} -A FORWARD -s 203.0.113.9/32 -j DROP`);
      run(`iptables-${backend} -t nat -A POSTROUTING -s 203.0.113.9/32 -j ACCEPT`);
      run(`iptables-${backend} -t mangle -A FORWARD -s 203.0.113.9/32 -j ACCEPT`);
      const before = snapshot();
      await applyNode(network, node.ports);
      await node.routes.apply([{ op: "add", ip: ip("10.9.0.5") }]);
      expect((await teardownNode(network, node.ports, node.routes)).problems).toEqual([]);
      expect(snapshot()).toEqual(before);
      expect((await teardownNode(network, node.ports, node.routes)).removed).toEqual([]);
    },
  );

  it("leaves no trace where nobody had used iptables before", async () => {
    await using node = openNode();
    const before = snapshot();
    await applyNode(network, node.ports);
    expect(run("nft list ruleset")).toContain("COCOON-NET-FORWARD");
    await teardownNode(network, node.ports, node.routes);
    expect(snapshot()).toEqual(before);
  });

  it("keeps a bridge that has a port, and takes our address from it", async () => {
    await using node = openNode();
    await applyNode(network, node.ports);
    run("ip link add vethpod type veth peer name inside");
    run("ip link set vethpod master cni0");
    await teardownNode(network, node.ports, node.routes);
    expect(run("ip -o link show master cni0")).toContain("vethpod");
    expect(run("ip -4 address show cni0")).toBe("");
  });
});
