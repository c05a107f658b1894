// What init does, from tables: no cloud, no machine.

import { describe, expect, it } from "vitest";
import { containsPrefix } from "#core/address/prefix.ts";
import { planInit } from "#provision/gke/plan-init.ts";
import { pendingSteps } from "#provision/plan.ts";
import { SUBNET, goalOf, prefix } from "./node.ts";
import {
  type Change,
  entry,
  ids,
  journal,
  ourAlias,
  ourRange,
  podAlias,
  observedWith,
} from "./observed-with.ts";

describe("init's plan", () => {
  it.each<[string, Change, string[]]>([
    [
      "all is there",
      { aliases: [podAlias, ourAlias] },
      ["keep make-range", "keep add-alias", "keep guest-agent"],
    ],
    ["alias lacks", {}, ["keep make-range", "attach add-alias", "keep guest-agent"]],
    ["range lacks", { ranges: [] }, ["make make-range", "attach add-alias", "keep guest-agent"]],
    [
      "agent makes routes",
      { aliases: [ourAlias], observed: { agent: { units: ["a.service"], routesOff: false } } },
      ["keep make-range", "keep add-alias", "write guest-agent"],
    ],
    [
      "no agent",
      { aliases: [ourAlias], observed: { agent: { units: [], routesOff: false } } },
      ["keep make-range", "keep add-alias", "keep guest-agent"],
    ],
    [
      "credentials of a file have no scopes",
      { observed: { scopes: undefined } },
      ["keep make-range", "attach add-alias", "keep guest-agent"],
    ],
  ])("%s", (_, change, wanted) => {
    expect(ids(planInit(goalOf(SUBNET), observedWith(change)).steps)).toEqual(wanted);
  });

  it("restarts the agent that a cut-off run has not", () => {
    const cutOff = journal([entry("guest-agent", { file: "absent" }, "intended")]);
    const observed = observedWith({ aliases: [ourAlias], observed: { provisioning: cutOff } });
    const { steps } = planInit(goalOf(SUBNET), observed);
    expect(ids(steps).at(-1)).toBe("write guest-agent");
  });

  it.each<[string, Change, string, RegExp]>([
    [
      "another VM of that name",
      { observed: { identity: { instance: "2", name: "node-1" } } },
      "cloud-conflict",
      /recreated/,
    ],
    [
      "no link with the MAC",
      { observed: { link: undefined } },
      "system-failure",
      /42:01:0a:80:00:02/,
    ],
    [
      "overlapping alias",
      { aliases: [{ ipCidrRange: "172.20.100.128/25" }] },
      "cloud-conflict",
      /the primary range/,
    ],
    [
      "alias from another range",
      { aliases: [{ ...ourAlias, subnetworkRangeName: "pods" }] },
      "cloud-conflict",
      /from pods/,
    ],
    [
      "range too narrow",
      { ranges: [{ ...ourRange, ipCidrRange: "172.20.100.0/25" }] },
      "cloud-conflict",
      /does not cover/,
    ],
    [
      "range is no range",
      { ranges: [{ ...ourRange, ipCidrRange: "all of it" }] },
      "cloud-conflict",
      /does not cover/,
    ],
    [
      "other range there",
      { ranges: [{ ...ourRange, rangeName: "vms" }] },
      "cloud-conflict",
      /overlaps secondary range vms/,
    ],
    [
      "scopes that read",
      { observed: { scopes: ["https://www.googleapis.com/auth/compute.readonly"] } },
      "cloud-denied",
      /scopes/,
    ],
    ["no scopes", { observed: { scopes: [] } }, "cloud-denied", /has none/],
    ["strange range name", { observed: { rangeName: "a/b" } }, "invalid-config", /aliasRangeName/],
    [
      "interface full",
      {
        aliases: Array.from({ length: 150 }, (_, index) => ({ ipCidrRange: `10.4.0.${index}/32` })),
      },
      "cloud-limit",
      /150/,
    ],
  ])("refuses: %s", (_, change, code, message) => {
    const plan = () => planInit(goalOf(SUBNET), observedWith(change));
    expect(plan).toThrow(
      expect.objectContaining({ code, message: expect.stringMatching(message) }),
    );
    expect(plan).toThrow(expect.objectContaining({ hint: expect.stringMatching(/\S/) }));
  });

  it("lets scopes be when nothing is to be changed", () => {
    const observed = observedWith({ aliases: [ourAlias], observed: { scopes: [] } });
    expect(pendingSteps(planInit(goalOf(SUBNET), observed))).toEqual([]);
  });

  it("refuses the primary range of the subnetwork", () => {
    const plan = () => planInit(goalOf("10.128.4.0/24"), observedWith({ ranges: [] }));
    expect(plan).toThrow(/overlaps the primary range/);
  });

  it("warns of fewer addresses than wanted", () => {
    const small = goalOf(SUBNET, { subnet: prefix("172.20.100.0/28") });
    expect(planInit(small, observedWith()).warnings).toEqual([
      expect.stringContaining("has 13 addresses"),
    ]);
  });

  it("warns of a node that is to grow and has more than it will need from the start", () => {
    const warningsOf = (subnet: string) =>
      planInit(
        goalOf(SUBNET, { subnet: prefix(subnet), growing: true, poolSize: 1 }),
        observedWith(),
      ).warnings;
    expect(warningsOf("172.20.100.0/24")).toEqual([expect.stringContaining("--prefix-length 28")]);
    expect(warningsOf("172.20.100.0/26")).toEqual([]);
  });
});

it("a range that is made covers what it is for", () => {
  const { steps } = planInit(goalOf(SUBNET), observedWith({ ranges: [] }));
  const work = steps.flatMap((step) => (step.work?.kind === "make-range" ? [step.work] : []));
  expect(work.map(({ cidr }) => containsPrefix(prefix(cidr), prefix(SUBNET)))).toEqual([true]);
});
