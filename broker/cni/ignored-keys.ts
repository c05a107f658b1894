// Finds the keys under `ipam` that have no effect. host-local accepts such a conf, so ADD succeeds with a warning.

import { isJsonObject } from "#core/written-values.ts";
import { type RawConf, dnsSchema, ipamSchema, rangeSchema, routeSchema } from "./netconf.ts";

const MAX_WARNINGS = 8;
const MAX_KEY_LENGTH = 64;

/** One line for standard error per ignored key; empty when every key is used. */
export function ignoredKeyWarnings({ ipam }: RawConf): string {
  if (!isJsonObject(ipam)) return "";
  const { type: _type, name: _name, dataDir: _dataDir, socket, spool, ...rest } = ipam;
  const withoutSubnet = rest["subnet"]
    ? []
    : Object.keys(rangeSchema.shape).filter((key) => rest[key]);
  const badPaths = Object.entries({ socket, spool }).filter(
    ([, path]) => path && !(typeof path === "string" && path.startsWith("/")),
  );
  return [
    ...unknownKeys("ipam", rest, ipamSchema.shape),
    ...unknownKeys("ipam.ranges", rest["ranges"], rangeSchema.shape),
    ...unknownKeys("ipam.routes", rest["routes"], routeSchema.shape),
    ...unknownKeys("ipam.dns", rest["dns"], dnsSchema.shape),
    ...withoutSubnet.map((key) => `ipam.${key} is ignored: it needs ipam.subnet`),
    ...badPaths.map(([key]) => `ipam.${key} is ignored: it is not an absolute path`),
  ]
    .slice(0, MAX_WARNINGS)
    .map((warning) => `cocoon-ipam: warning: ${warning}\n`)
    .join("");
}

function unknownKeys(place: string, value: unknown, known: object): readonly string[] {
  return [value]
    .flat(2)
    .filter(isJsonObject)
    .flatMap((object) => Object.keys(object))
    .filter((key) => !Object.hasOwn(known, key))
    .map(
      (key) => `unknown key ${JSON.stringify(key.slice(0, MAX_KEY_LENGTH))} in ${place} is ignored`,
    );
}
