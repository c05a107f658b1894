// The words and flags that say which objects of the server are meant.

import { existsSync } from "node:fs";
import { Argument, Option } from "commander";

/** `usage`: `<kind>` or `[kind]`. The server says which there are: these are for help and completion, and no others are refused. */
export function kindArgument(usage: string): Argument {
  const argument = new Argument(usage, "for example ippool");
  argument.argChoices = [
    "ippools",
    "ipclaims",
    "ipallocations",
    "nodes",
    "proxyippools",
    "proxyvips",
  ];
  return argument;
}

export const namespaceOption = (): Option =>
  new Option("-n, --namespace <name>", "the namespace of the objects").default("default");

/** For lists that are of all namespaces by themselves. */
export const narrowingOption = (): Option =>
  new Option("-n, --namespace <name>", "only objects in this namespace");

export const selectorOption = (): Option =>
  new Option(
    "-l, --selector <labels>",
    "only objects with these labels, for example env=prod,!old",
  );

export const watchOption = (): Option =>
  new Option("-w, --watch", "show changes until interrupted");

export const manifestsOption = (what: string): Option =>
  new Option(
    "-f, --filename <path>",
    `${what}: a file, a folder, or - for standard input; may be repeated or joined by commas`,
  ).argParser((text: string, before: string[] | undefined) => [
    ...(before ?? []),
    ...(existsSync(text) ? [text] : text.split(",")),
  ]);
