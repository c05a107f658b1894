// Asks the link for a block's gateway. A machine keeps that address until its teardown or reboot, also while its broker is stopped.

import { ipFromNumber } from "#core/address/address.ts";
import { type Prefix, formatPrefix, prefixAddress } from "#core/address/prefix.ts";
import { inWords } from "#core/errors.ts";
import type { IsServed } from "#core/ports.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import { type LinkChoice, linkWitness } from "./link-question.ts";

/** For one choice of a block: each answer is kept. A link that cannot be asked gives a warning, and counts as silent. */
export function servedOnLink(
  netlink: Netlink,
  { nic, warn }: Pick<LinkChoice, "nic" | "warn">,
): IsServed {
  const answers = new Map<string, Promise<boolean>>();

  async function ask(block: Prefix): Promise<boolean> {
    const name = formatPrefix(block);
    const link = linkWitness(netlink, { nic, unused: prefixAddress(block), patience: 100, warn });
    const gateway = ipFromNumber(4, block.base + 1n);
    const unasked = (why: string): void =>
      warn(`cannot ask by ARP whether another machine serves ${name}: ${why}`);
    if (nic === "") unasked("the primary NIC is unknown; name it with adopt --primary-nic");
    const mac = await link.holderOf([gateway]).catch((thrown) => unasked(inWords(thrown)));
    if (mac === undefined) return false;
    warn(`skipped ${name}: the store lists it as free, but the machine ${mac} has ${gateway}`);
    return true;
  }

  return (block) => {
    const answer = answers.get(formatPrefix(block)) ?? ask(block);
    answers.set(formatPrefix(block), answer);
    return answer;
  };
}
