// A reply that is too large loses only the options that do not fit.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { prefixOf } from "#core/address/prefix.ts";
import { codesOf, startEngine } from "./engine.ts";

const routes = (count: number) =>
  Array.from({ length: count }, (_, n) => ({
    destination: prefixOf(ip(`10.20.${n}.0`), 24),
    router: undefined,
  }));
const common = { domain: "lab.example.org", ntp: [ip("10.0.0.1")] };
const longSearch = Array.from({ length: 6 }, (_, n) => `${"x".repeat(60)}.d${n}`);

test.for([
  ["Windows, with both route options", { routes: routes(16) }, [121, 249], [121], [249]],
  ["only Microsoft's route option", { routes: routes(24) }, [249], [249], []],
  [
    "a long search list",
    { search: longSearch, bootServer: ip("10.0.0.7") },
    [119, 66],
    [66],
    [119],
  ],
] as const)("%s", async ([, settings, requested, kept, dropped]) => {
  await using engine = await startEngine({ settings: { ...common, ...settings } });
  const [sent = expect.unreachable()] = await engine.ask({ parameters: [15, 42, ...requested] });
  expect(sent.bytes.length).toBeLessThanOrEqual(548);
  expect(codesOf(sent)).toEqual(expect.arrayContaining([6, 15, 42, ...kept]));
  for (const code of dropped) expect(codesOf(sent)).not.toContain(code);
});
