// What happens to a node after its traffic has matched the model once. The traffic must match again afterwards.

import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { expect } from "vitest";
import { waitFor } from "#test/kit/wait-for.ts";
import { passes } from "./compare.ts";
import { inIpv6 } from "./ipv6.ts";
import type { Lab } from "./lab.ts";
import { expectationOf } from "./model.ts";
import { udpSocket } from "./probes.ts";
import { type End, GUESTS, PATHS, POD, SETTINGS, TAP, VETH } from "./table.ts";

export type Event = {
  readonly name: string;
  /** The broker may need its next repair, so drops may fail until then. */
  readonly needsRepair?: true;
  /** The node lacks our rules until that repair. */
  readonly removesRules?: true;
  happen(lab: Lab): Promise<void>;
};

const isLegacy = (lab: Lab): boolean => lab.situation.host.lacks === "nftables";

const flush = (lab: Lab): Promise<string> =>
  isLegacy(lab)
    ? lab.runForFamilies(
        "for table in filter nat mangle; do iptables -w -t $table -F; iptables -w -t $table -X; done",
      )
    : lab.run("nft flush ruleset");

/** The broker removes a foreign rule from its chain, which shows that it has read the rules before that one. */
async function untilRulesRead(lab: Lab): Promise<void> {
  await lab.run("iptables -A COCOON-NET-FORWARD -m comment --comment marker");
  await waitFor(async () => !(await lab.run("iptables -S COCOON-NET-FORWARD")).includes("marker"), {
    what: "the broker's next check of the rules",
  });
}

async function save(lab: Lab): Promise<void> {
  if (isLegacy(lab))
    return void (await lab.runForFamilies('iptables-save >"$FOLDER/saved-iptables"'));
  await lab.run('{ echo flush ruleset; nft list ruleset; } >"$FOLDER/saved"');
  if (!lab.situation.ipv6) return;
  // Beside IPv4 NAT rules, nft cannot translate those of ip6tables. 1.0.6 omits their targets, and 1.1.3 cannot load them.
  // So this table is saved as the manual advises.
  await lab.run(`sed -i '/^table ip6 nat /,/^}/d' "$FOLDER/saved"`);
  await lab.run('ip6tables-save -t nat | grep -v COCOON-NET >"$FOLDER/saved-nat"');
}

async function load(lab: Lab): Promise<void> {
  if (isLegacy(lab))
    return void (await lab.runForFamilies('iptables-restore -w <"$FOLDER/saved-iptables"'));
  await lab.run('nft -f "$FOLDER/saved"');
  if (lab.situation.ipv6) await lab.run('ip6tables-restore -w <"$FOLDER/saved-nat"');
}

async function reboot(lab: Lab, addRules: () => Promise<unknown>, hostPorts = true): Promise<void> {
  await lab.powerOn();
  await lab.addHostRoutes();
  await addRules();
  await lab.startBroker();
  await lab.startGuests(GUESTS, hostPorts);
}

const FLOW_PORT = 40_000;

/** An outside host goes on sending into the old holder's flow. The new holder must receive none of it. */
async function reuse(lab: Lab, end: End): Promise<void> {
  const masqueraded = PATHS.find((path) => {
    const { outcome } = expectationOf(path, lab.situation);
    const isOut = path.from === end && path.way === "direct" && path.to.kind === "outside";
    return isOut && passes(outcome) && outcome !== `from ${end.address}`;
  });
  if (masqueraded === undefined) return lab.replaceGuest(end);
  const { to } = masqueraded;
  // A node with a private prefix has the flow in IPv6. With a global one, the outside host may send to any holder.
  const [address, any] =
    lab.situation.ipv6 && !lab.situation.prefix?.isGlobal
      ? [inIpv6(to.address), "::"]
      : [to.address, undefined];
  await using outside = udpSocket(lab.station(to).namespace, 0, address);
  await once(outside, "listening");
  let flow: { port: number; address: string } | undefined;
  outside.on("message", (_, peer) => (flow = peer));
  const stream = (): void => flow && outside.send("stream", flow.port, flow.address);
  {
    await using old = udpSocket(lab.station(end).namespace, FLOW_PORT, any);
    let answered = false;
    old.on("message", () => (answered = true));
    const exchange = (): boolean => {
      old.send("open", outside.address().port, address);
      stream();
      return answered;
    };
    await waitFor(exchange, { what: `a flow of the ${end.name}` });
  }
  const streaming = setInterval(stream, 100);
  using _stop = { [Symbol.dispose]: () => clearInterval(streaming) };
  await lab.replaceGuest(end);
  await using holder = udpSocket(lab.station(end).namespace, FLOW_PORT, any);
  let received = 0;
  holder.on("message", () => (received += 1));
  await delay(500);
  expect(received, `datagrams of the old ${end.name}'s flow at the new one`).toBe(0);
}

export const EVENTS: readonly Event[] = [
  { name: "a restart", happen: (lab) => lab.restart() },
  { name: "a reload", happen: (lab) => lab.reload() },
  {
    name: "a changed setting",
    needsRepair: true,
    async happen(lab) {
      const next = SETTINGS[SETTINGS.indexOf(lab.situation.settings) + 1] ?? SETTINGS[0];
      if (next !== undefined) await lab.change(next);
    },
  },
  {
    name: "a flushed ruleset",
    needsRepair: true,
    removesRules: true,
    async happen(lab) {
      // With legacy iptables the broker must also report rules that it has never read.
      if (!isLegacy(lab)) await untilRulesRead(lab);
      await flush(lab);
      // Docker, ufw and kube-proxy write their rules again. A CNI plugin runs only once.
      await lab.addHostRules();
      lab.situation = { ...lab.situation, portmapLost: true };
    },
  },
  {
    name: "a saved ruleset loaded",
    needsRepair: true,
    async happen(lab) {
      await save(lab);
      // The saved entries of these VMs become stale.
      await Promise.all([TAP, VETH].map((end) => lab.replaceGuest(end)));
      await load(lab);
    },
  },
  {
    name: "a saved ruleset loaded at boot",
    async happen(lab) {
      await save(lab);
      // portmap cannot read a nat table that nft has loaded. Its saved rules still lead to the pods.
      await reboot(lab, () => load(lab), false);
    },
  },
  { name: "a reboot", happen: (lab) => reboot(lab, () => lab.addHostRules()) },
  {
    name: "reused addresses",
    async happen(lab) {
      for (const end of [TAP, VETH, POD]) await reuse(lab, end);
    },
  },
];
