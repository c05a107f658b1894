// What commands and logs accept and print, without a broker.

import { writeFileSync } from "node:fs";
import { expect, test, vi } from "vitest";
import { API_VERSION } from "#api/contract.ts";
import { parseTime } from "#cli/parse-time.ts";
import { createTerminal } from "#cli/terminal.ts";
import { formatPairs, formatTable } from "#cli/text-table.ts";
import { localTime } from "#cli/time-text.ts";
import { lineStyle } from "#service/log.ts";
import { runHere } from "#test/cli/run-here.ts";
import { savedForms } from "#test/kit/saved-forms.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const NOW = new Date(2026, 0, 15, 9, 0).getTime();
const HOSTILE = "vm\u001b[2J\u009b2J\u202e\r";

test.each([
  ["03:00", "2026-01-15 03:00:00"],
  ["23:30", "2026-01-14 23:30:00"],
  ["yesterday 3:00", "2026-01-14 03:00:00"],
  ["1h30m", "2026-01-15 07:30:00"],
  ["2 days ago", "2026-01-13 09:00:00"],
  ["2026-01-02 3:00", "2026-01-02 03:00:00"],
  ["2026/1/2 3:04pm", "2026-01-02 15:04:00"],
  ["yesterday at 12am", "2026-01-14 00:00:00"],
  ["2 hrs ago", "2026-01-15 07:00:00"],
  ["2026-01-02 03:00:00 +0800", localTime(Date.UTC(2026, 0, 1, 19))],
  ["2026-01-02 3:00 UTC-5", localTime(Date.UTC(2026, 0, 2, 8))],
  ["00:00 UTC", localTime(NOW - (NOW % 86_400_000))],
  ["2026-01-02", "2026-01-02 00:00:00"],
  ["2026-01-02 03:04:05", "2026-01-02 03:04:05"],
  ["2026-01-02T03:00:00+08:00", localTime(Date.UTC(2026, 0, 1, 19))],
])("the time %s", (text, expected) => {
  expect(localTime(parseTime(text, NOW))).toBe(expected);
});

test.each(["", "3", "25:00", "2025-02-31", "2 months", "today 10:00", "2027-01-01"])(
  "%j is refused as a time",
  (text) => {
    expect(() => parseTime(text, NOW)).toThrow(/not a time|in the future/);
  },
);

test("a table of 200,000 rows", () => {
  const rows = Array.from({ length: 200_000 }, (_, index) => [`${index}`, "x"] as const);
  for (const text of [formatTable(["A", "B"], rows), formatPairs(rows)])
    expect(text.slice(-10)).toBe("199999  x\n");
});

test("log lines carry journald's priority, and names stay text", () => {
  const line = `${JSON.stringify({ level: "warn", time: "T", ip: "10.0.0.2", msg: `${HOSTILE}\n` })}\n`;
  expect(lineStyle("text", true)(line)).toMatch(/^<4>T WARN {2}vm[ -~]+ ip=10\.0\.0\.2\n$/);
  const json = lineStyle("json", false)(line);
  expect(json).toMatch(/^[ -~]+\n$/);
  expect(JSON.parse(json)).toEqual(JSON.parse(line));
});

test.each([true, false])(
  "progress only on a terminal (%s), where names stay text",
  async (isTTY) => {
    let text = "";
    const stream = { isTTY, write: (part: string) => (text += part) };
    const terminal = createTerminal(stream, stream, false);
    vi.useFakeTimers();
    await terminal.progress("waiting", () => vi.advanceTimersByTimeAsync(2_500));
    vi.useRealTimers();
    terminal.out(HOSTILE);
    expect(text).toBe(
      isTTY
        ? ["", "waiting, 1 s", "waiting, 2 s", "vm\\u001b[2J\\u009b2J\\u202e\\u000d"].join(
            "\r\u001b[K",
          )
        : HOSTILE,
    );
  },
);

test("help and version", async () => {
  expect(await runHere(["help", "pool", "add"])).toEqual(await runHere(["pool", "add", "--help"]));
  expect(await runHere(["help"])).toEqual(await runHere(["--help"]));
  expect((await runHere(["help", "nothing"])).code).toBe(2);
  expect((await runHere(["version"])).out).toBe(`${API_VERSION}\n`);
});

test("help fits one screen and names real commands; --all has every command", async () => {
  const { out } = await runHere(["--help"]);
  expect(out.split("\n").length).toBeLessThanOrEqual(24);
  expect(out).not.toMatch(/.{81}/);
  const all = (await runHere(["help", "--all"])).out;
  for (const [line] of out.matchAll(/^ {2}\w+ /gm)) expect(all).toContain(`\n${line}`);
  for (const text of ["  kubeconfig ", "Exit codes"]) expect(all).toContain(text);
  expect((await runHere(["daemon", "--help"])).out).toMatch(/Web page:\n +--web-addr/);
});

test.each([
  ["release 10.0.0.7 --server /nonexistent/serve.sock", "leases --forget 10.0.0.7"],
  ["pools --server /nonexistent/serve.sock", "cocoon-net status"],
  ["pool list", "cocoon-net status"],
  ["nodes", "cocoon-net status"],
])("%s points to its twin", async (line, pointer) => {
  expect((await runHere(line.split(" "))).err).toContain(pointer);
});

test.each(["why db-0 --at noon -o json", "why --output=json", "leases -ojson --sort size"])(
  "%s fails in JSON",
  async (line) => {
    const { code, out, err } = await runHere(line.split(" "));
    expect([code, out, JSON.parse(err)]).toMatchObject([2, "", { code: "invalid-request" }]);
  },
);

test("config check", async () => {
  await using folder = await temporaryFolder();
  const path = `${folder.path}/config.yaml`;
  expect((await runHere(["config", "check", path])).err).toContain("does not exist");
  for (const [, bytes] of savedForms("bridge: br7\nhistory-days: 7\n")) {
    writeFileSync(path, bytes);
    expect(await runHere(["config", "check", path])).toMatchObject({
      code: 0,
      out: `${path} is valid\n`,
    });
  }
  for (const text of ["history-days: 0", "bridge: [", "web-addr: 0.0.0.0:8080"]) {
    writeFileSync(path, text);
    expect((await runHere(["config", "check", path])).code, text).toBe(2);
  }
});
