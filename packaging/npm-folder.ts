// Fills dist/npm, which is the content of the npm package: the whole program, with its own Node.

import { rmSync } from "node:fs";
import { join } from "node:path";
import { DIST } from "./bundle.ts";
import { copyBuild } from "./tree.ts";

const folder = join(DIST, "npm");
rmSync(folder, { recursive: true, force: true });
copyBuild(folder);
