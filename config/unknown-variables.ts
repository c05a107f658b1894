// Finds the COCOON_NET_* variables that name no setting. They only warn, because scripts may use the prefix too.

import { closestMatch } from "leven";
import { settings } from "./schema.ts";
import { type Setting, variableOf } from "./value-kinds.ts";

const OTHER_VARIABLES = ["COCOON_NET_CONFIG", "COCOON_NET_VOLCENGINE_METADATA"];
/** Kubernetes sets these in every pod beside a service whose name starts with cocoon-net. */
const SERVICE_LINK = /^\w+_(SERVICE_(HOST|PORT)|PORT_\d+_|PORT=(tcp|udp|sctp):\/\/)/;
const MAX_TYPOS = 3;

/** One line for standard error per variable. Values are left out, because they may be secrets. */
export function unknownVariableWarnings(
  environment: Readonly<Record<string, string | undefined>>,
): string {
  const known = [...Object.values<Setting>(settings).map(variableOf), ...OTHER_VARIABLES];
  return Object.keys(environment)
    .filter((name) => /^COCOON_?NET_/i.test(name) && !known.includes(name))
    .filter((name) => !SERVICE_LINK.test(`${name}=${environment[name]}`))
    .toSorted()
    .map((name) => {
      const nearest = closestMatch(name.toUpperCase(), known, { maxDistance: MAX_TYPOS });
      const hint =
        nearest === undefined
          ? "docs/reference/config.md lists every variable"
          : `did you mean ${nearest}?`;
      return `warning: unknown variable ${JSON.stringify(name)} is ignored; ${hint}\n`;
    })
    .join("");
}
