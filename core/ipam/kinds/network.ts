// Addresses and blocks in manifests. Their texts are checked here; whether they fit together is core's to say.

import * as z from "zod/mini";
import { parseIp } from "#core/address/address.ts";
import { hasHostBits, parsePrefix } from "#core/address/prefix.ts";

export const familyName = z.enum(["IPv4", "IPv6"]);

/** Of the longest address with its length; whatever is longer need not be looked at. */
const MAX_TEXT = 64;
const isBlock = (text: string): boolean =>
  text.length <= MAX_TEXT && parsePrefix(text) !== undefined && !hasHostBits(text);
const isAddress = (text: string): boolean => text.length <= MAX_TEXT && parseIp(text) !== undefined;

/** A block in CIDR notation without host bits. */
export const block = z
  .string()
  .check(
    z.refine(
      isBlock,
      "invalid CIDR: write a network address and its length, for example 10.0.0.0/24",
    ),
  );

/** One address, alone or as a block of its own. */
export const address = z
  .string()
  .check(
    z.refine(
      (text) => isAddress(text.replace(/\/(32|128)$/, "")),
      "invalid address: write for example 10.0.0.5 or 10.0.0.5/32",
    ),
  );

export const addressOrBlock = z
  .string()
  .check(
    z.refine(
      (text) => isAddress(text) || isBlock(text),
      "invalid address: write for example 10.0.0.5 or 10.0.0.0/28",
    ),
  );

export const prefixLength = z.int().check(z.minimum(1), z.maximum(128));
