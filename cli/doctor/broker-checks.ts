// What doctor checks of the broker: whether it runs, and its own list of problems.

import type { Problem } from "#api/problems.ts";
import { withOnePoolFileEntry } from "#cli/problem-text.ts";
import type { DoctorConfig, MachineFacts } from "./machine-facts.ts";
import { type Finding, findingOf, ok } from "#core/problems/finding.ts";

export function checkBroker(
  { brokerState, notReady, pool }: MachineFacts,
  { socket }: DoctorConfig,
): Finding {
  if (brokerState === "running") return ok("broker", `serves on ${socket}`);
  if (brokerState === "not-serving")
    return findingOf("broker/unfit", { socket, cause: notReady ?? "no reason given" });
  const finding =
    brokerState === "stale" ? findingOf("broker/silent", { socket }) : findingOf("broker/stopped");
  // A broker cannot run before the node has a pool.
  return pool === undefined ? { ...finding, state: "warning" } : finding;
}

export const findingOfProblem = (problem: Problem): Finding => ({
  check: problem.code,
  state: problem.severity === "problem" ? "problem" : "warning",
  detail: `${problem.what}: ${problem.why}`,
  remedy: problem.next,
  commands: problem.commands ?? [],
});

/** Doctor checks the default network itself. */
export const checkProblems = ({ brokerProblems }: MachineFacts): readonly Finding[] =>
  withOnePoolFileEntry(brokerProblems)
    .filter(({ code }) => code !== "default-network")
    .map(findingOfProblem);
