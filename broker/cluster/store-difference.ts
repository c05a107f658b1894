// What the store says of an address against what the ledger does, in words.

import { type AddressRecord, readAddress } from "#cluster/records.ts";

export interface Difference {
  readonly stored: string;
  readonly ledger: string;
}

/** Undefined where both say the same but for times: renewals are not all written, and clocks are set. */
export function differenceOf(
  stored: string | undefined,
  due: string | undefined,
): Difference | undefined {
  const [one, other] = [stored, due].map(inWords);
  if (one === undefined || other === undefined || one.compared === other.compared) return undefined;
  return { stored: one.words, ledger: other.words };
}

function inWords(text: string | undefined): { readonly words: string; readonly compared: string } {
  if (text === undefined) return { words: "free", compared: "" };
  const read = readAddress(text);
  if ("fault" in read) return { words: "an invalid entry", compared: text };
  const { node, epoch, state, holder, mac, vmID } = read.value;
  return {
    words: describeAddress(read.value),
    compared: JSON.stringify([node, epoch, state, holder, mac, vmID]),
  };
}

const describeAddress = ({ state, holder, node, epoch, vmID }: AddressRecord): string =>
  `${state}${holder && ` by ${holder}`}${vmID && ` (${vmID})`} on ${node} (epoch ${epoch})`;
