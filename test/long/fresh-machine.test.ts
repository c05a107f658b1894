// The README's first commands on bare Debian machines that have only make and busybox: set-up and demo, and on Debian 13 every test.
// `make fresh-machine` runs the demos alone.

import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { machineNetwork } from "#test/kit/machine-network.ts";
import { run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { type BareRoot, bareRoot } from "#test/packaging/bare-root.ts";

const CHECKOUT = resolve(import.meta.dirname, "../..");
/** Not in root's home: some tests run as another user, who may not look in there. */
const CLONE = "/srv/cocoon-net";
const LIMIT_MS = 3_600_000;
/** The new /proc covers the root's read-only one, and packages' scripts must not change the machine's kernel settings. */
const READ_ONLY_SETTINGS = 'mount --bind -o ro /proc/sys/kernel /proc/sys/kernel; exec "$@"';
/** A process space of its own: what a command leaves running ends with it. */
const OWN_PROCESSES = "unshare --pid --fork --kill-child --mount-proc sh -ec"
  .split(" ")
  .concat(READ_ONLY_SETTINGS, "sh");
const LAST_WORDS = 4_000;

type Command = readonly [line: string, ending: RegExp];
const DEMO: Command = ["make demo", /^the demo is over .* nothing of it is left$/m];
const TESTS: Command = ["make test", /^\d+ passed, 0 failed$/m];

describe.each([
  ["Debian 12", "bookworm", [DEMO]],
  ["Debian 13", "trixie", [DEMO, TESTS]],
] as const)("a bare %s", (_name, release, commands) => {
  const undo = new AsyncDisposableStack();
  let root: BareRoot;

  beforeAll(async () => {
    const folder = undo.use(await temporaryFolder());
    // Many machines have this dynamically linked busybox, which cannot run in a guest.
    root = await bareRoot({ release, include: "make,busybox" }, folder.path, machineNetwork);
    // As whoever clones it gets it: what is not committed is not there.
    const clone = join(root.path, CLONE);
    await run(["git", "clone", "--quiet", "--depth=1", `file://${CHECKOUT}`, clone]);
  }, LIMIT_MS);
  afterAll(() => undo.disposeAsync());

  test.each<Command>(commands)("%s", { timeout: LIMIT_MS }, async (command, ending) => {
    const argv = [...OWN_PROCESSES, ...command.split(" "), `--directory=${CLONE}`];
    const { code, stdout, stderr } = await root.attempt(argv, { limit: LIMIT_MS });
    const said = `${stdout.slice(-LAST_WORDS)}\n${stderr.slice(-LAST_WORDS)}`;
    expect(code, said).toBe(0);
    expect(stdout).toMatch(ending);
  });
});
