// The plugin waits for a broker that restarts, and reads confs as people save them.
import { readdirSync, renameSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import {
  ADD_ENV,
  DEL_ENV,
  EXECUTABLES,
  confFor,
  runPlugin,
  temporaryFolder,
} from "#test/kit/plugin-process.ts";
import { savedForms } from "#test/kit/saved-forms.ts";
import { honestBroker, served } from "./fake-broker.ts";

describe.each(EXECUTABLES)("%s", (_, executable) => {
  test("a call is repeated unchanged while the broker is absent or starting", async () => {
    using folder = temporaryFolder();
    const call = runPlugin(executable, {
      env: ADD_ENV,
      stdin: JSON.stringify(confFor(folder.path)),
    });
    await delay(200);
    const replies = [{ exitCode: 1, stdout: "starting", restarting: true }];
    await using broker = await honestBroker(`${folder.path}/broker.sock`, () =>
      served(replies.shift() ?? { exitCode: 0, stdout: "result" }),
    );
    expect(await call).toEqual({ code: 0, stdout: "result", stderr: "" });
    expect(broker.received[1]?.body).toEqual(broker.received[0]?.body);
  });

  test("the wait ends after waitSeconds", async () => {
    using folder = temporaryFolder();
    const start = performance.now();
    const stdin = JSON.stringify(confFor(folder.path, { waitSeconds: 0.2 }));
    const { stdout } = await runPlugin(executable, { env: ADD_ENV, stdin });
    expect(JSON.parse(stdout)).toMatchObject({
      code: 11,
      details: expect.stringContaining("Waited 0.2 s"),
    });
    expect(performance.now() - start).toBeGreaterThan(200);
  });

  test("DEL is spooled beside a pool.json that no broker has served yet", async () => {
    using folder = temporaryFolder();
    renameSync(`${folder.path}/broker.lock`, `${folder.path}/pool.json`);
    const stdin = JSON.stringify(confFor(folder.path));
    expect(await runPlugin(executable, { env: DEL_ENV, stdin })).toMatchObject({ code: 0 });
    expect(readdirSync(`${folder.path}/spool`)).toHaveLength(1);
  });

  test("a trailing comma is code 6", async () => {
    using folder = temporaryFolder();
    const stdin = JSON.stringify(confFor(folder.path)).replace(/}$/, ",}");
    const { stdout } = await runPlugin(executable, { env: ADD_ENV, stdin });
    expect(JSON.parse(stdout)).toMatchObject({
      code: 6,
      msg: expect.stringContaining("invalid JSON"),
    });
  });

  test("the broker receives the same conf from every encoding", async () => {
    using folder = temporaryFolder();
    const text = JSON.stringify({ ...confFor(folder.path), note: "Zürich 🦋" });
    await using broker = await honestBroker(`${folder.path}/broker.sock`, () =>
      served({ exitCode: 0, stdout: "" }),
    );
    for (const [form, stdin] of savedForms(text)) {
      await runPlugin(executable, { env: ADD_ENV, stdin });
      expect(broker.received.pop()?.body, form).toMatchObject({ stdin: text });
    }
  });
});
