// The demos as the README names them: each succeeds, and the machine is as it was.
import { join } from "node:path";
import { expect, test } from "vitest";
import { start } from "#test/kit/process.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { expectCleanRun, runDemo } from "./run-demo.ts";

test("demo.sh with a virtual machine succeeds and leaves nothing behind", () =>
  runDemo(["demo.sh"], "1"));

test("DEMO_KEEP=1 serves the node's web page on loopback until Ctrl-C", () =>
  expectCleanRun(async (env) => {
    await using demo = start(["setsid", join(import.meta.dirname, "demo.sh")], {
      env: { ...env, DEMO_VM: "0", DEMO_KEEP: "1" },
    });
    const url = await waitFor(
      () => {
        expect(demo.exit()).toBeUndefined();
        return /Open (http:\/\/127\.0\.0\.1:\d+\/) /.exec(demo.stdout())?.[1];
      },
      { what: "the page's address" },
    );
    const page = await fetch(url);
    expect(page.status).toBe(200);
    expect(await page.text()).toContain("<title>");
    // A terminal sends Ctrl-C to the whole process group.
    process.kill(-demo.pid, "SIGINT");
    const output = await demo.exited;
    expect(output.stdout).toContain("nothing of it is left");
    return output;
  }));
