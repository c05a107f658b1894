// Runs doctor's checks of the machine, the broker and the cloud. Other commands do not load this code.

import { checkHostSettings } from "#broker/offline/host-faults.ts";
import { type Config, cloudEnvironment } from "#config/load.ts";
import { chooseGuestChecks } from "#conflist/guest-checks.ts";
import { toBrokerError } from "#core/errors.ts";
import { readCloudSide } from "#provision/cloud-side.ts";
import type { Context } from "#cli/context.ts";
import { checkHost } from "#cli/install/host-checks.ts";
import { runChecks } from "./checks.ts";
import { checkCloud } from "./cloud-checks.ts";
import { checkInit } from "./init-checks.ts";
import { checkKubelet } from "./kubelet-checks.ts";
import { type MachineFacts, gatherFacts } from "./machine-facts.ts";
import { type Finding, findingOf } from "#core/problems/finding.ts";

export async function checkNode(
  context: Context,
  config: Config,
  asksCloud: boolean,
): Promise<readonly Finding[]> {
  const facts = await context.terminal.progress("checking the node", () =>
    gatherFacts(config, context.client(config), context.now()),
  );
  const { pool } = facts;
  const cloud = async (): Promise<readonly Finding[]> =>
    pool === undefined
      ? checkInit(config, context.now, context.interrupted())
      : checkCloud(
          pool,
          await readCloudSide(pool, { environment: cloudEnvironment() }, context.interrupted()),
        );
  const drops = typeof facts.firewallDrops === "string" ? [] : facts.firewallDrops;
  const host =
    pool !== undefined && facts.brokerState === "running"
      ? await checkHostSettings(pool, context.client(config), drops)
      : [];
  return [
    ...(await checkWithGuards(facts, config)),
    ...(await checkKubelet(config, pool)),
    ...withOneNatFinding([...(await checkHost(pool, facts.brokerState === "running")), ...host]),
    ...(asksCloud
      ? await context.terminal.progress("reading the cloud", cloud)
      : checkCloud(pool, undefined)),
  ];
}

/** The rules only suggest that NAT is missing. A failed test proves it, and replaces that warning. */
function withOneNatFinding(findings: readonly Finding[]): readonly Finding[] {
  const last = findings.findLast(({ check }) => check === "outbound traffic");
  return findings.filter((one) => one.check !== "outbound traffic" || one === last);
}

/** guards.json can turn the MAC check off. A check that it leaves on still counts as a default. */
async function checkWithGuards(facts: MachineFacts, config: Config): Promise<readonly Finding[]> {
  const guards = await chooseGuestChecks(config).catch(toBrokerError);
  if (!(guards instanceof Error))
    return runChecks(facts, guards.guestMacCheck ? config : { ...config, guestMacCheck: false });
  const { code, message: why, hint } = guards;
  // Other checks report a state folder that this user cannot read.
  const damage =
    code === "invalid-config" ? [findingOf("guard settings/damaged", { why, hint })] : [];
  return [...runChecks(facts, config), ...damage];
}
