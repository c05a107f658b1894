// Keeps other DHCP clients away from our interfaces, and makes their links ready.

import type { Run, StepOutcome } from "#provision/cloud.ts";
import type { Link } from "#provision/links.ts";
import { Backoff, type Timing } from "#provision/retry.ts";
import type { Host } from "./host.ts";
import { type NetworkManager, managers, withMac } from "./network-managers.ts";
import type { ObservedHost } from "./observed.ts";
import { LINK } from "./patience.ts";
import { type WorkOf, stepId } from "./step-work.ts";

/** Files that do not tell their manager yet to leave that MAC alone. */
export const missingFiles = (
  { managers: present, files }: ObservedHost,
  mac: string,
): readonly { readonly manager: NetworkManager; readonly text: string }[] =>
  managers
    .filter(({ name }) => mac !== "" && present.includes(name))
    .map((manager) => ({ manager, text: withMac(manager, files.get(manager.path) ?? "", mac) }))
    .filter(({ manager, text }) => files.get(manager.path) !== text);

export async function keepAway(host: Host, mac: string, run: Run): Promise<void> {
  for (const { manager, text } of missingFiles(await host.observe(), mac)) {
    await host.write(manager.path, text);
    await reload(host, manager, run);
  }
}

export async function removeFile(
  host: Host,
  { path }: WorkOf<"remove-file">,
  run: Run,
): Promise<StepOutcome> {
  await host.remove(path);
  const manager = managers.find((one) => one.path === path);
  if (manager !== undefined) await reload(host, manager, run);
  return { kind: "done", notes: {} };
}

/** A manager that does not run reads its files when it starts. */
async function reload(host: Host, { name }: NetworkManager, run: Run): Promise<void> {
  const reason = await host.reload(name, run.signal);
  if (reason !== undefined) run.progress(`${name} did not reload its configuration: ${reason}`);
}

/** Links come in any order and with any name: only the MAC tells which is which. */
export async function makeLinkReady(
  host: Host,
  timing: Timing,
  work: WorkOf<"link">,
  run: Run,
): Promise<StepOutcome> {
  const mac = macOf(work, run);
  await keepAway(host, mac, run);
  const link = await linkWith(mac, host, timing, run);
  if (link === undefined)
    return {
      kind: "short",
      reason: `no link with MAC ${mac} has appeared within ${LINK.budget / 1_000} s of attaching`,
      hint: "check that this instance type can hot-plug interfaces; reboot it and run init again",
    };
  await host.prepare(link, run.signal);
  return { kind: "done", notes: { nic: link.name, mac } };
}

async function linkWith(
  mac: string,
  host: Host,
  timing: Timing,
  run: Run,
): Promise<Link | undefined> {
  const backoff = new Backoff(LINK, timing, run.signal);
  for (;;) {
    const link = (await host.links()).find((one) => one.mac === mac);
    if (link !== undefined) return link;
    run.progress(`waiting for the link with MAC ${mac}`);
    if (!(await backoff.pause())) return undefined;
  }
}

/** Of the interface that the plan found, else of the one made in its place: an older attachment says nothing of that. */
export function macOf({ slot, mac }: WorkOf<"attach-eni"> | WorkOf<"link">, run: Run): string {
  const made = run.result(stepId("create-eni", slot));
  const attached = run.result(stepId("attach-eni", slot));
  const same = made === undefined || made["eniID"] === attached?.["eniID"];
  const learned = (same ? attached?.["mac"] : undefined) ?? made?.["mac"];
  return mac ?? (typeof learned === "string" ? learned : "");
}
