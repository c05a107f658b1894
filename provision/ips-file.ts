// Reads the file of `adopt --ips-file`: one address a line.

import { type Ip, parseIp } from "#core/address/address.ts";
import { readBounded } from "#state/read-bounded.ts";
import { inOneLine } from "./answer.ts";
import { reasonOf } from "./errors.ts";
import { refuse } from "./node-subnet.ts";

const MAX_BYTES = 4 * 1_024 * 1_024;
const HINT = "give a text file with one IPv4 address a line";

/** Throws `invalid-config`. */
export async function readIpsFile(path: string): Promise<readonly Ip[]> {
  const text = await readBounded(path, MAX_BYTES).catch((thrown: unknown) => {
    throw refuse(`cannot read --ips-file ${path}: ${reasonOf(thrown)}`, HINT);
  });
  if (text === undefined) throw refuse(`--ips-file ${path} does not exist`, HINT);
  const ips = text.split("\n").flatMap((line, index) => {
    // Exports from jq and spreadsheets add quotes and separators.
    const words = line.replace(/#.*/, "").match(/[^\s"',;[\]]+/g) ?? [];
    const isHeading = index === 0 && !/\d\.\d|:\w/.test(line);
    return isHeading ? [] : words.map((word) => addressOf(word, `${path}, line ${index + 1}`));
  });
  if (ips.length === 0) throw refuse(`--ips-file ${path} lists no address`, HINT);
  return ips;
}

function addressOf(word: string, place: string): Ip {
  const ip = parseIp(word.replace(/\/32$/, ""));
  if (ip === undefined) throw refuse(`${place}: "${inOneLine(word)}" is not an address`, HINT);
  return ip;
}
