// The secondary addresses of an interface whose node takes them as it needs them: all that it may have, or none.

import { failure } from "#provision/errors.ts";
import { isFault } from "#provision/fault.ts";
import type { RemoteMachine } from "#provision/remote-machine.ts";
import { unrecordedRun } from "#provision/unrecorded-run.ts";
import type { Filling } from "#state/interface-addresses.ts";
import { assignAddresses, unassignAddresses } from "./actions.ts";
import type { Api } from "./api.ts";
import { insist, isTaken, lookAtInterface } from "./look.ts";
import type { ObservedInterface } from "./observed.ts";
import { ASSIGN } from "./patience.ts";

/** Answers what the interface has then. One that the machine no longer has is another one's by now, and stays as it is. */
export async function fillInterface(
  api: Api,
  { identity }: RemoteMachine,
  { eniID, addresses, token }: Filling,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const run = unrecordedRun(identity, signal, token);
  const about = { NetworkInterfaceId: eniID, ClientToken: token };
  /** What the cloud says that it gave: an old answer shows what was there before. */
  let given: readonly string[] = [];

  async function look(): Promise<ObservedInterface> {
    const found = await lookAtInterface(api, eniID, run);
    if (found?.instance === identity.instance) return found;
    throw failure(
      "cloud-conflict",
      `interface ${eniID} is ${found === undefined ? "gone" : `attached to ${found.instance || "no machine"}`}`,
      "run cocoon-net init again: it creates what is missing",
    );
  }

  async function add(): Promise<void> {
    const wanted = { ...about, SecondaryPrivateIpAddressCount: addresses };
    try {
      given = (await api.call(assignAddresses, wanted, signal)).PrivateIpSet;
    } catch (thrown) {
      // The cloud may have forgotten the token of a request that it served long ago.
      if (!isFault(thrown, "limit") || (await look()).ips.length < addresses) throw thrown;
    }
  }

  async function removeAll(): Promise<void> {
    const { ips } = await look();
    if (ips.length > 0)
      await api.call(unassignAddresses, { ...about, PrivateIpAddress: ips }, signal);
  }

  await look();
  return insist<ObservedInterface, readonly string[]>({
    api,
    run,
    what: `${addresses} addresses on ${eniID}`,
    patience: ASSIGN,
    look,
    // Refused: some of the addresses are gone already.
    ask: () =>
      isTaken(addresses === 0 ? removeAll() : add(), { open: ["uncertain", "busy", "refused"] }),
    judge({ ips }, taken) {
      const isThere = given.every((ip) => ips.some((one) => one === ip));
      if (addresses === 0) return ips.length === 0 ? ips : "unchanged";
      return taken && isThere && ips.length >= addresses ? ips : "unchanged";
    },
  });
}
