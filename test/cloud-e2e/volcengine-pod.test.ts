// init and teardown from the broker's image on Volcengine: the host's files and programs lie behind process 1.

import { existsSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readPool } from "./answers.ts";
import { AT_ONCE } from "./volcengine-scenario.ts";
import { openVolcengineWorld } from "./volcengine-world.ts";

/** The pod has the image's mark, and neither the host's /etc/systemd nor its networkctl. */
const POD = `mount -t tmpfs none /etc/systemd; mount -t tmpfs none host-programs
  mount -t overlay -o lowerdir=image:/usr/lib none /usr/lib; exec "$@"`;

test("a pod leaves slots to other pods, and excludes its interfaces from the host's networkd", async () => {
  await using world = await openVolcengineWorld({ settings: AT_ONCE });
  const { folder, namespace, command, env } = world.node;
  await mkdir(join(folder, "image/cocoon-net/cni"), { recursive: true });
  await mkdir(join(folder, "host-programs"));
  const reloads = join(folder, "reloads");
  for (const name of ["networkctl", "nmcli"])
    await writeFile(
      join(folder, "host-programs", name),
      `#!/bin/sh\necho ${name} $1 >>${reloads}`,
      { mode: 0o755 },
    );
  const inPod = (hasHostPid: boolean, words: string) =>
    namespace.attempt(
      [
        ..."unshare --pid --fork --mount-proc".split(" "),
        ...(hasHostPid ? ["sh", "-c", 'unshare --mount "$@"; exit $?', "host"] : []),
        ...["sh", "-ec", POD, "pod", command[0]!].concat(words.split(" ")),
      ],
      { cwd: folder, env: { ...env, PATH: `${folder}/host-programs:${process.env["PATH"]}` } },
    );
  const init = `init --platform volcengine --subnet ${world.subnet}`;
  const exclusions = world.node.etc("systemd/network/05-cocoon-net.network");

  const hidden = await inPod(false, `${init} --dry-run`);
  expect(hidden.stdout + hidden.stderr).toMatch(/not\s+excluded\s+from\s+systemd-networkd/);

  const done = await inPod(true, init);
  expect(done.code, done.stderr).toBe(0);
  expect(done.stdout + done.stderr).not.toContain("excluded");
  expect((await readPool(world.node)).eniIDs).toHaveLength(3);
  expect(await readFile(exclusions, "utf8")).toMatch(/^MACAddress=\S+ \S+ \S+$/m);
  expect(await readFile(reloads, "utf8")).toContain("networkctl reload");

  expect((await inPod(true, "teardown --yes")).code).toBe(0);
  expect(existsSync(exclusions)).toBe(false);
});
