// Reads one dump of callgrind: the instructions of each native function, without those of the functions that it calls.

/** Code that V8 has generated has no symbol. Interpreted code appears as V8's `Builtins_…Handler` functions. */
const GENERATED = "(compiled JavaScript)";

/** In thousands, by function name without parameters. */
export function readInstructions(dump: string): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  let name = "";
  let isCall = false;
  for (const line of dump.split("\n")) {
    if (line.startsWith("fn=")) name = nameOf(line.slice("fn=".length));
    else if (line.startsWith("calls=")) isCall = true;
    else if (/^[\d+*-]/.test(line)) {
      // The line after `calls=` has the cost of the called function.
      const own = isCall ? 0 : Number(line.slice(line.lastIndexOf(" "))) / 1_000;
      counts.set(name, (counts.get(name) ?? 0) + own);
      isCall = false;
    }
  }
  return counts;
}

const nameOf = (symbol: string): string =>
  symbol.startsWith("0x")
    ? GENERATED
    : symbol.replaceAll("(anonymous namespace)::", "").replace(/(?<=.)[(<'].*/, "");
