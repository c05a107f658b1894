// Reads V8's coverage of the broker's script: how often each function of the sources was called.

import { readFileSync } from "node:fs";
import type { Profiler } from "node:inspector";
import { SourceMap } from "node:module";
import { join } from "node:path";
import { FEATURES_NAME, SCRIPT_NAME } from "#packaging/command-script.ts";

/** By `file function`. A file's anonymous functions count as one, so that two revisions can be compared. */
export type Calls = ReadonlyMap<string, number>;

/** Returns a reader for the coverage files of this build. */
export function callsReader(dist: string): (file: string) => Calls {
  const entry = readFileSync(join(dist, "cocoon-net.mjs"), "utf8");
  // Older revisions have one script for all commands.
  const [script] =
    /modules\/daemon-\w+\.js/.exec(entry) ?? /modules\/\w+-\w+\.js/.exec(entry) ?? [];
  if (script === undefined) throw new Error(`${dist} is older than 0.2.0, and cannot be counted`);
  const map = new SourceMap(JSON.parse(readFileSync(join(dist, `${script}.map`), "utf8")));
  const breaks = readFileSync(join(dist, script), "utf8").matchAll(/\n/g);
  const lineStarts = [0, ...Array.from(breaks, ({ index }) => index + 1)];
  const { sources, sourcesContent } = map.payload;
  const texts = new Map(sources.map((source, index) => [source, sourcesContent[index] ?? ""]));
  const names = new Map<number, string>();

  function nameOf(bundled: string, offset: number): string {
    const line = lineStarts.findLastIndex((start) => start <= offset);
    const place = map.findEntry(line, offset - (lineStarts[line] ?? 0));
    const source = "originalSource" in place ? place.originalSource : "(bundler)";
    // The bundler appends a number to a name that two files use.
    const name = texts.get(source)?.includes(bundled) ? bundled : bundled.replace(/\d+$/, "");
    return `${source.replace(/^(.*node_modules\/|(\.\.\/)+)/, "")} ${name || "(anonymous)"}`;
  }

  return (file) => {
    const scripts: Profiler.ScriptCoverage[] = JSON.parse(readFileSync(file, "utf8"));
    if (scripts.some(({ url }) => url === FEATURES_NAME))
      throw new Error(
        "a node with default settings loads the features: see packaging/split-daemon.ts",
      );
    const calls = new Map<string, number>();
    const functions = scripts.find(({ url }) => url === SCRIPT_NAME)?.functions ?? [];
    for (const { functionName, ranges } of functions) {
      const [{ startOffset, count } = { startOffset: 0, count: 0 }] = ranges;
      if (count === 0) continue;
      const name = names.get(startOffset) ?? nameOf(functionName, startOffset);
      names.set(startOffset, name);
      calls.set(name, (calls.get(name) ?? 0) + count);
    }
    return calls;
  };
}
