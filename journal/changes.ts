// A frame's body: one line for each change, `key<TAB>value`, without a value for a deletion.

/** A key has no control character, a value none but what stands in one line of text: JSON is always right. */
export interface Change {
  readonly key: string;
  /** Absent or empty: the key is deleted. */
  readonly value?: string;
}

/** Where a change stands in its file's bytes: its line, and in it the value. */
export interface Place {
  readonly line: number;
  readonly start: number;
  readonly end: number;
}
/** `undefined`: the key was deleted. */
export type VisitChange = (key: string, value: Place | undefined) => void;

const TAB = 0x09;
const LINE_END = 0x0a;
/** What ends a key, what ends a line, and what a frame's mark begins with. */
const RESERVED = new RegExp(["\t", "\n", "\u0001"].join("|"));

/** Throws a RangeError for a key or a value that would read as something else. */
export function encodeChanges(changes: readonly Change[]): string {
  let text = "";
  for (const { key, value = "" } of changes) {
    if (key === "" || RESERVED.test(key)) throw new RangeError(`not a key: ${JSON.stringify(key)}`);
    if (RESERVED.test(value))
      throw new RangeError(`the value of ${key} has a character that ends it`);
    text += `${key}\t${value}\n`;
  }
  return text;
}

export function visitChanges(bytes: Buffer, from: number, to: number, visit: VisitChange): void {
  let line = from;
  while (line < to) {
    const tab = bytes.indexOf(TAB, line);
    const end = bytes.indexOf(LINE_END, tab);
    const start = tab + 1;
    visit(bytes.toString("utf8", line, tab), start === end ? undefined : { line, start, end });
    line = end + 1;
  }
}
