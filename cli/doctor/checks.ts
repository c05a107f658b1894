// Everything that doctor checks on this machine, in the order in which it is told.

import { checkBroker, checkProblems } from "./broker-checks.ts";
import { checkCluster } from "./cluster-checks.ts";
import type { Finding } from "#core/problems/finding.ts";
import { checkFrontBridges } from "./front-bridge-checks.ts";
import {
  checkDhcpPort,
  checkGuestMacs,
  checkNft,
  checkOtherFirewalls,
  checkOtherServers,
} from "./guest-checks.ts";
import {
  checkBridgeModule,
  checkClock,
  checkDefaultNetwork,
  checkFirewall,
  checkForwarding,
  checkGoLeftovers,
  checkPlugins,
  checkPrivileges,
  checkRuntime,
  checkSetup,
  checkStateFolder,
} from "./machine-checks.ts";
import type { DoctorConfig, MachineFacts } from "./machine-facts.ts";
import { checkBridge, checkPoolFile, checkProvisioning, checkServedPool } from "./pool-checks.ts";
import { checkGuestAgent, checkSecondaryNics } from "./uplink-checks.ts";

/** A check is pure: facts in, findings out. */
type Check = (facts: MachineFacts, config: DoctorConfig) => Finding | readonly Finding[];

const checks: readonly Check[] = [
  checkPrivileges,
  checkBridgeModule,
  checkForwarding,
  checkFirewall,
  checkGoLeftovers,
  checkOtherFirewalls,
  checkNft,
  checkGuestMacs,
  checkOtherServers,
  checkBridge,
  checkFrontBridges,
  checkDhcpPort,
  checkPlugins,
  checkDefaultNetwork,
  checkRuntime,
  checkStateFolder,
  checkBroker,
  checkProblems,
  checkSetup,
  checkClock,
  checkPoolFile,
  checkProvisioning,
  checkServedPool,
  checkSecondaryNics,
  checkGuestAgent,
  checkCluster,
];

export const runChecks = (facts: MachineFacts, config: DoctorConfig): readonly Finding[] =>
  checks.flatMap((check) => check(facts, config));
