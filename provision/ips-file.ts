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
  const lines = text.split("\n").map((line) => line.replace(/#.*/, ""));
  // Headings end at the first line that resembles an address.
  const first = lines.findIndex((line) => /\d[.,]\d|::/.test(line));
  const ips = lines.flatMap((line, index) => {
    // Exports from jq and spreadsheets add quotes and separators.
    const words = line.match(/[^\s"',;[\]]+/g) ?? [];
    const isHeading = first < 0 || index < first;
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
