// peers.json: the last list of peers. It restores the routes after a reboot while the list's source is down.

import { rm } from "node:fs/promises";
import * as z from "zod/mini";
import { parseIp } from "#core/address/address.ts";
import { type Prefix, formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import type { PeerList } from "#core/cluster/peer-routes.ts";
import { replaceFile } from "#state/replace-file.ts";
import { readJsonFile } from "#state/json-file.ts";

/** Room for 65,536 nodes with long names. */
const MAX_BYTES = 32 * 1024 * 1024;
const MODE = 0o600;

const schema = z.object({
  ranges: z.array(z.string()),
  reserved: z.array(z.string()),
  sources: z.optional(z.array(z.string())),
  peers: z.array(
    z.object({
      node: z.string(),
      address: z.optional(z.string()),
      linkLocal: z.optional(z.string()),
      ipv6Address: z.optional(z.string()),
      blocks: z.array(z.string()),
      sources: z.optional(z.array(z.string())),
    }),
  ),
});

const prefixes = (texts: readonly string[]): readonly Prefix[] =>
  texts.flatMap((text) => parsePrefix(text) ?? []);

/** Undefined where there is no file. Throws for a damaged one. */
export async function readPeerFile(path: string): Promise<PeerList | undefined> {
  const file = await readJsonFile(path, schema, MAX_BYTES, (fault) => fault);
  if (file === undefined) return undefined;
  const { ranges, reserved, peers, sources: own } = file;
  return {
    ranges: prefixes(ranges),
    reserved: prefixes(reserved),
    ...(own && { sources: prefixes(own) }),
    peers: peers.map(({ node, address = "", linkLocal, ipv6Address, blocks, sources }) => ({
      node,
      address: parseIp(address),
      ...(linkLocal && { linkLocal: parseIp(linkLocal) }),
      ...(ipv6Address && { ipv6Address: parseIp(ipv6Address) }),
      blocks: prefixes(blocks),
      ...(sources && { sources: prefixes(sources) }),
    })),
  };
}

export const peerFileText = ({ ranges, reserved = [], peers, sources: own }: PeerList): string =>
  `${JSON.stringify({
    ranges: ranges.map(formatPrefix),
    reserved: reserved.map(formatPrefix),
    sources: own?.map(formatPrefix),
    peers: peers.map(({ node, address, linkLocal, ipv6Address, blocks, sources }) => ({
      node,
      address,
      linkLocal,
      ipv6Address,
      blocks: blocks.map(formatPrefix),
      sources: sources?.map(formatPrefix),
    })),
  })}\n`;

/** Without a text, removes the file. */
export const writePeerFile = (path: string, text: string | undefined): Promise<void> =>
  text === undefined ? rm(path, { force: true }) : replaceFile(path, text, MODE);
