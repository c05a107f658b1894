// Options whose values are ranges in CIDR notation: repeated, or joined by commas, as in the settings.

import { Option } from "commander";
import { type Prefix, hasHostBits, parsePrefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";

/** Of a node's block where nobody asks for another: what most sites give their nodes. */
export const USUAL_LENGTH = 24;

/** An empty value stands for no range at all. */
export const prefixesOption = (flag: string, meaning: string): Option =>
  new Option(`--${flag} <cidr,...>`, meaning).argParser(
    (text: string, before: readonly Prefix[] | undefined) => [
      ...(before ?? []),
      ...text
        .split(",")
        .filter((part) => part.trim() !== "")
        .map((part) => prefixOf(flag, part.trim())),
    ],
  );

function prefixOf(flag: string, text: string): Prefix {
  const prefix = parsePrefix(text);
  if (prefix !== undefined && !hasHostBits(text)) return prefix;
  throw new BrokerError("invalid-request", `--${flag} ${JSON.stringify(text)} is not a range`, {
    hint: "write it in CIDR notation without host bits, for example 172.20.0.0/16",
  });
}
