// Which files of node_modules a package brings: what the native add-ons need to be loaded on Linux by Node 24, no more.

import { globSync } from "node:fs";
import { join } from "node:path";
import type { Architecture } from "./architectures.ts";

/**
 * The packages that the bundle leaves outside (command.ts: `ADD_ONS`), and what these load in their turn. Licences and
 * package.json are always taken. A file that is missing here is found by the test that loads every add-on from the package.
 */
export const shippedModules = ({
  node,
}: Architecture): Readonly<Record<string, readonly string[]>> => ({
  koffi: [
    "index.js",
    "index.cjs",
    "src/koffi/index.js",
    "src/koffi/index.cjs",
    "src/koffi/src/*.{js,cjs}",
  ],
  [`@koromix/koffi-linux-${node}`]: ["index.js", `linux_${node}/koffi.node`],
});

const ALWAYS = ["package.json", "{LICENSE,LICENCE,COPYING,COPYRIGHT}*"];

/** The path in the package and the source of every shipped file. Throws when a pattern that names one file finds none. */
export function shippedModuleFiles(target: Architecture): [name: string, source: string][] {
  return Object.entries(shippedModules(target)).flatMap(([name, patterns]) =>
    [...ALWAYS, ...patterns].flatMap((pattern) => {
      const cwd = target.packageFolder(name);
      const found = globSync(pattern, { cwd }).toSorted();
      if (found.length === 0 && !/[*{]/.test(pattern)) {
        throw new Error(
          `${join(cwd, pattern)} is missing; run test/setup/npm.sh, and if it still is, the package's layout has changed: mend packaging/modules.ts`,
        );
      }
      return found.map((file): [string, string] => [
        join("node_modules", name, file),
        join(cwd, file),
      ]);
    }),
  );
}
