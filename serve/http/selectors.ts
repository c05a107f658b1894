// Label and field selectors: read by hand, so that nobody's text becomes a program.

import { badRequest } from "./status.ts";

const MAX_SELECTOR = 8_192;
const MAX_REQUIREMENTS = 64;

/** Whether somebody's labels, or fields, are meant. */
export type Selector = (valueOf: (key: string) => string | undefined) => boolean;

const everything: Selector = () => true;

/** Kubernetes' syntax: `a=b,c!=d,e in (f,g),h notin (i),j,!k`. */
export function parseLabelSelector(text: string | undefined): Selector {
  const requirements = partsOf(text).map(labelRequirement);
  return requirements.length === 0
    ? everything
    : (valueOf) => requirements.every((fits) => fits(valueOf));
}

/** `metadata.name=x,status.phase!=Bound`; only of the fields that are named here. */
export function parseFieldSelector(text: string | undefined, known: readonly string[]): Selector {
  const requirements = partsOf(text).map((part) => {
    const comparison = comparisonOf(part);
    if (comparison === undefined) throw badRequest(`invalid field selector: ${quoted(part)}`);
    const { key, value, equal } = comparison;
    if (!known.includes(key))
      throw badRequest(`field label not supported: ${quoted(key)}; known are ${known.join(", ")}`);
    return (valueOf: Parameters<Selector>[0]) => ((valueOf(key) ?? "") === value) === equal;
  });
  return requirements.length === 0
    ? everything
    : (valueOf) => requirements.every((fits) => fits(valueOf));
}

/** Split at the commas outside of brackets. */
function partsOf(text = ""): string[] {
  if (text.length > MAX_SELECTOR)
    throw badRequest(`the selector is too long: the limit is ${MAX_SELECTOR} characters`);
  const parts: string[] = [];
  let start = 0;
  let inside = false;
  for (let at = 0; at <= text.length; at++) {
    const character = text[at];
    if (character === "(") inside = true;
    else if (character === ")") inside = false;
    else if (at === text.length || (character === "," && !inside)) {
      parts.push(text.slice(start, at).trim());
      start = at + 1;
    }
  }
  if (parts.length > MAX_REQUIREMENTS)
    throw badRequest(`the selector has too many requirements: the limit is ${MAX_REQUIREMENTS}`);
  return parts.filter((part) => part !== "");
}

function comparisonOf(
  part: string,
): { readonly key: string; readonly value: string; readonly equal: boolean } | undefined {
  const at = part.indexOf("=");
  if (at < 1) return undefined;
  const equal = part[at - 1] !== "!";
  const value = part.slice(part[at + 1] === "=" ? at + 2 : at + 1).trim();
  return { key: part.slice(0, equal ? at : at - 1).trim(), value, equal };
}

function labelRequirement(part: string): Selector {
  const comparison = comparisonOf(part);
  if (comparison !== undefined) {
    const { key, value, equal } = comparison;
    checkWord(key, part);
    if (value !== "") checkWord(value, part);
    return (valueOf) => (valueOf(key) === value) === equal;
  }
  if (part.endsWith(")")) return setRequirement(part);
  const absent = part.startsWith("!");
  const key = (absent ? part.slice(1) : part).trim();
  checkWord(key, part);
  return (valueOf) => (valueOf(key) === undefined) === absent;
}

function setRequirement(part: string): Selector {
  const opening = part.indexOf("(");
  const [key = "", operator, ...more] = part.slice(0, Math.max(0, opening)).trim().split(/\s+/);
  if (more.length > 0 || (operator !== "in" && operator !== "notin")) throw unreadable(part);
  checkWord(key, part);
  const values = new Set(
    part
      .slice(opening + 1, -1)
      .split(",")
      .map((value) => value.trim()),
  );
  for (const value of values) if (value !== "") checkWord(value, part);
  return (valueOf) => {
    const value = valueOf(key);
    return (value !== undefined && values.has(value)) === (operator === "in");
  };
}

function checkWord(word: string, part: string): void {
  if (!/^[A-Za-z0-9][\w./-]*$/.test(word)) throw unreadable(part);
}

const unreadable = (part: string) => badRequest(`unable to parse requirement: ${quoted(part)}`);
const quoted = (text: string): string => JSON.stringify(text.slice(0, 100));
