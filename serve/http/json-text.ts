// JSON as strangers send it: of limited depth and size, without names that mean something to JavaScript, and with duplicate keys found.

import { badRequest } from "./status.ts";

export const MAX_DEPTH = 64;
/** Fields and entries in all: each costs a thousand times what its characters do. A ProxyIPPool with its status has up to 5,500. */
export const MAX_VALUES = 8_192;
/** A text with more of them is refused for these; each is told to the client. */
const MAX_DUPLICATES = 16;

export interface Parsed {
  readonly value: unknown;
  /** Paths of keys that stand twice in one object, where the last one wins. */
  readonly duplicates: readonly string[];
}

/** Looks at the structure first: parsing what is nested or long without end would take its time. */
export function parseJson(text: string): Parsed {
  const duplicates = duplicatesIn(text);
  return { value: parsed(text), duplicates };
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    throw badRequest("the body is not valid JSON");
  }
}

/** An object or a list that is being read. */
interface Open {
  /** Undefined: a list. */
  readonly keys: Set<string> | undefined;
  /** The key whose value comes next, or is being read. */
  key: string;
  expectsKey: boolean;
}

/** Of a text that is no JSON it may say anything: that is found out behind it. */
function duplicatesIn(text: string): string[] {
  const open: Open[] = [];
  const duplicates: string[] = [];
  let values = 0;
  for (let at = 0; at < text.length; at++) {
    const innermost = open.at(-1);
    switch (text.charCodeAt(at)) {
      case QUOTE: {
        const end = endOfString(text, at);
        if (innermost?.keys !== undefined && innermost.expectsKey) {
          innermost.key = keyOf(text.slice(at, end + 1));
          if (innermost.keys.has(innermost.key)) duplicates.push(pathOf(open));
          innermost.keys.add(innermost.key);
          innermost.expectsKey = false;
        }
        at = end;
        break;
      }
      case OPEN_OBJECT:
        open.push({ keys: new Set(), key: "", expectsKey: true });
        values++;
        break;
      case OPEN_LIST:
        open.push({ keys: undefined, key: "[]", expectsKey: false });
        values++;
        break;
      case CLOSE_OBJECT:
      case CLOSE_LIST:
        open.pop();
        break;
      case COMMA:
        if (innermost?.keys !== undefined) innermost.expectsKey = true;
        values++;
        break;
      default:
    }
    if (open.length > MAX_DEPTH) throw badRequest(`the body is nested more than ${MAX_DEPTH} deep`);
    if (values > MAX_VALUES) throw badRequest(`the body has more than ${MAX_VALUES} fields`);
    if (duplicates.length > MAX_DUPLICATES)
      throw badRequest(`the body has more than ${MAX_DUPLICATES} duplicate fields`);
  }
  return duplicates;
}

const [QUOTE, BACKSLASH, COMMA, OPEN_OBJECT, CLOSE_OBJECT, OPEN_LIST, CLOSE_LIST] = [
  34, 92, 44, 123, 125, 91, 93,
];

function endOfString(text: string, start: number): number {
  let at = start + 1;
  while (at < text.length && text.charCodeAt(at) !== QUOTE)
    at += text.charCodeAt(at) === BACKSLASH ? 2 : 1;
  return at;
}

function keyOf(literal: string): string {
  const key = literal.includes("\\") ? String(parsed(literal)) : literal.slice(1, -1);
  // The one name that is no plain property of a plain object.
  if (key === "__proto__") throw badRequest(`the body has a field named ${key}`);
  return key;
}

const pathOf = (open: readonly Open[]): string => open.map(({ key }) => key).join(".");
