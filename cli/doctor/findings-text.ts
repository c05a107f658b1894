// Findings for people: a line for each, what they notice of it and what to do below.

import type { Terminal, Tone } from "#cli/terminal.ts";
import { wrap, wrapRemedy } from "#cli/wrap-text.ts";
import type { Finding } from "#core/problems/finding.ts";

const tones: Readonly<Record<Finding["state"], Tone>> = {
  ok: "green",
  warning: "yellow",
  problem: "red",
};

export const findingsInWords = (findings: readonly Finding[], terminal: Terminal): string =>
  findings.map((finding) => line(finding, terminal)).join("");

/** Repeats what is wrong, because the list is longer than a screen. */
export function summaryOf(findings: readonly Finding[], terminal: Terminal): string {
  const [problems, warnings] = (["problem", "warning"] as const).map((state) =>
    findings.filter((finding) => finding.state === state),
  );
  const count = (word: string, { length }: readonly Finding[] = []): string =>
    `${length === 0 ? "no" : length} ${word}${length === 1 ? "" : "s"}`;
  const total = `Summary: ${count("problem", problems)}, ${count("warning", warnings)}`;
  const wrong = [...(warnings ?? []), ...(problems ?? [])];
  return `\n${terminal.colour("bold", total)}\n${findingsInWords(wrong, terminal)}`;
}

function line(
  { check, state, detail, symptom, remedy, commands, skipped }: Finding,
  terminal: Terminal,
): string {
  const mark = skipped ? "skipped" : terminal.colour(tones[state], state.padEnd(7));
  const [symptomLead, remedyLead] = ["         symptom: ", "         remedy: "];
  return [
    `${mark}  ${wrap(`${check}: ${detail}`, "problem  ".length, terminal)}\n`,
    symptom ? `${symptomLead}${wrap(symptom, symptomLead.length, terminal)}\n` : "",
    remedy &&
      `${remedyLead}${wrapRemedy({ next: remedy, commands }, remedyLead.length, terminal)}\n`,
  ].join("");
}
