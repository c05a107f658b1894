// The rules of the house, read off the text of the sources: who may import whom, no circles, and the shape of every file.

import { builtinModules } from "node:module";

/** A source file: its path from the project's root and its text. */
export interface Source {
  readonly path: string;
  readonly text: string;
}

/** A row of the table in test/folders.md: a folder or a single file, and what it may import besides itself. */
export interface Room {
  readonly name: string;
  /** Folders, loose files of a folder (`folder/*`), files, packages; `node:*` is all of Node and `io`, `*` all there is. */
  readonly may: readonly string[];
}

/** Loose files at the root of `broker/`: more would be a room without walls. */
export const MAX_BROKER_FILES = 10;

/** The table of rooms: the only one there is, so that page and test cannot differ. */
export function roomsOf(page: string): readonly Room[] {
  const [, table = ""] = page.split(/^\| room \|.*\n\| --- .*\n/m);
  return table
    .slice(0, table.search(/^(?!\|)/m))
    .split("\n")
    .filter((row) => row !== "")
    .map((row) => {
      const [, name = "", , may = ""] = row.split("|");
      return { name: namesIn(name)[0] ?? "", may: namesIn(may) };
    });
}

const namesIn = (cell: string): string[] =>
  [...cell.matchAll(/`([^`]+)`/g)].map(([, name = ""]) => name);

/** What would make a decision in `core` depend on the moment or the machine. */
const impure =
  /\b(Date|process|Buffer|setTimeout|setInterval|setImmediate|queueMicrotask|fetch|performance|crypto|console)\b(?=\s*[.(])|\bMath\.random\b|\bnew Date\b|\bimport\.meta\b/;

const builtins = new Set(builtinModules.flatMap((name) => [name, `node:${name}`]));

/** What a file imports, as it words it; types count. */
export function importsOf(text: string): string[] {
  const statements =
    /^\s*(?:import|export)\b[\w\s{},*$]*?\bfrom\s*["']([^"']+)["']|^\s*import\s*["']([^"']+)["']|\b(?:import|require)\(\s*["']([^"']+)["']\s*\)/gm;
  return [...text.matchAll(statements)].map((match) => match[1] ?? match[2] ?? match[3] ?? "");
}

/** The code of a file: comments and the contents of strings say nothing about what it does. */
function codeOf(text: string): string {
  return text
    .replaceAll(/\/\*[\s\S]*?\*\//g, "")
    .replaceAll(/("(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*')/g, '""')
    .replaceAll(/\/\/.*$/gm, "");
}

const packageOf = (specifier: string): string =>
  specifier
    .split("/")
    .slice(0, specifier.startsWith("@") ? 2 : 1)
    .join("/");

const lies = (path: string, place: string): boolean =>
  place.endsWith("/*")
    ? path.replace(/[^/]+$/, "*") === place
    : path === place || path.startsWith(`${place}/`);

/** The row that speaks of a file most closely. */
const roomOf = (rooms: readonly Room[], path: string): Room | undefined =>
  rooms
    .filter(({ name }) => lies(path, name))
    .toSorted((one, other) => other.name.length - one.name.length)[0];

/** The project's file behind `./x.ts` or `#room/x.ts`; undefined for Node's modules and packages. */
function fileBehind(source: Source, specifier: string): string | undefined {
  if (specifier.startsWith("#")) return specifier.slice(1);
  return specifier.startsWith("./")
    ? source.path.replace(/[^/]+$/, "") + specifier.slice(2)
    : undefined;
}

function brokenWording(specifier: string, declared: ReadonlySet<string>): string | undefined {
  if (/^\.\.\/|^\.\/.*\//.test(specifier)) return "write #room/file.ts";
  if (/^[.#]/.test(specifier))
    return /\.(ts|json)$/.test(specifier) ? undefined : "name the file with its ending";
  if (builtins.has(specifier))
    return specifier.startsWith("node:") ? undefined : `write node:${specifier}`;
  return declared.has(packageOf(specifier)) ? undefined : "package.json does not declare it";
}

function brokenImports(
  source: Source,
  rooms: readonly Room[],
  declared: ReadonlySet<string>,
): string[] {
  const room = roomOf(rooms, source.path);
  if (room === undefined) return ["lies in no room of test/folders.md"];
  return importsOf(source.text).flatMap((specifier) => {
    const wording = brokenWording(specifier, declared);
    if (wording !== undefined) return [`imports ${specifier}: ${wording}`];
    if (room.may.includes("*")) return [];
    const file = fileBehind(source, specifier);
    const free =
      file === undefined
        ? room.may.includes(packageOf(specifier)) ||
          (specifier.startsWith("node:") && room.may.includes("node:*"))
        : roomOf(rooms, file) === room ||
          room.may.some((place) => lies(file, place === "node:*" ? "io" : place));
    return free ? [] : [`imports ${specifier}, but ${room.name} may not`];
  });
}

/** Files that import each other, however long the way; each circle once. */
function circles(sources: readonly Source[]): string[] {
  const importsByPath = new Map(
    sources.map((source) => [
      source.path,
      importsOf(source.text).map((specifier) => fileBehind(source, specifier) ?? ""),
    ]),
  );
  const done = new Set<string>();
  const found: string[] = [];
  const follow = (path: string, way: readonly string[]): void => {
    const start = way.indexOf(path);
    if (start >= 0) found.push([...way.slice(start), path].join(" > "));
    if (start >= 0 || done.has(path)) return;
    for (const next of importsByPath.get(path) ?? []) follow(next, [...way, path]);
    done.add(path);
  };
  for (const path of importsByPath.keys()) follow(path, []);
  return found.map((circle) => `import circle: ${circle}`);
}

function brokenShape({ path, text }: Source): string[] {
  const broken: string[] = [];
  const code = codeOf(text);
  if (!/^(#!.*\n)?\/\/ \S/.test(text))
    broken.push("does not begin with a comment that says what it is for");
  if (/^export\s+default\b|\bas default\b/m.test(code) && path !== "vitest.config.ts")
    broken.push("has a default export");
  if (/(^|\/)index\.ts$/.test(path) || /^export\s+(\*|(type\s+)?\{[^}]*\}\s*from\b)/m.test(code))
    broken.push("is a barrel");
  if (/(^|\/)(utils?|helpers?|common)\.ts$/.test(path))
    broken.push("is named after nothing in particular");
  if (!/^[a-z0-9]+(-[a-z0-9]+)*(\.(test|config|d))?\.ts$/.test(path.replace(/^.*\//, "")))
    broken.push("is not named in kebab-case");
  const found = path.startsWith("core/") ? impure.exec(code) : null;
  if (found !== null) broken.push(`uses ${found[0]}: what changes is handed in`);
  return broken;
}

function crowded(sources: readonly Source[]): string[] {
  const loose = sources.filter(({ path }) => /^broker\/[^/]+$/.test(path)).length;
  return loose > MAX_BROKER_FILES
    ? [`broker/ has ${loose} loose files, more than ${MAX_BROKER_FILES}`]
    : [];
}

/** Every break of the rules, as `path what`. */
export const violations = (
  sources: readonly Source[],
  rooms: readonly Room[],
  declared: ReadonlySet<string>,
): string[] => [
  ...sources.flatMap((source) =>
    [...brokenImports(source, rooms, declared), ...brokenShape(source)].map(
      (what) => `${source.path} ${what}`,
    ),
  ),
  ...circles(sources),
  ...crowded(sources),
];
