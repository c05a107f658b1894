// Where a command writes: colours and progress only where a person looks on.

import { createInterface } from "node:readline";
import { styleText } from "node:util";
import { escapeControls } from "#core/printable.ts";

export interface Terminal {
  /** The command's answer. */
  out(text: string): void;
  /** Notes, progress and errors. */
  err(text: string): void;
  /** Undefined when the answer goes to a pipe or file. */
  readonly screen?: Screen | undefined;
  colour(tone: Tone, text: string): string;
  /** What a person answers, empty when they end the input; undefined where no person is. */
  ask(question: string): Promise<string | undefined>;
  /** Runs work; after a second it says on a terminal what is being waited for. */
  progress<Result>(what: string, work: () => Promise<Result>): Promise<Result>;
}
export interface Screen {
  columns(): number;
  rows(): number;
  clear(): void;
}
export type Tone = "green" | "yellow" | "red" | "bold";

/** How long a command may be silent before it says what it waits for. */
const PATIENCE_MS = 1_000;
const CLEAR_LINE = "\r\u001b[K";

export interface Stream {
  readonly isTTY?: boolean;
  readonly columns?: number;
  readonly rows?: number;
  write(text: string): unknown;
}

/** Line breaks, tabs and the codes of our own tones. */
const HARMLESS = new RegExp(`([\\n\\t]|${String.fromCodePoint(27)}\\[(?:1|22|3[1239])m)`);

/** A terminal gets no other control characters, whichever command quotes a name. */
function write(stream: Stream, text: string): void {
  if (stream.isTTY !== true) stream.write(text);
  else
    stream.write(
      text
        .split(HARMLESS)
        .map((part, index) => (index % 2 === 0 ? escapeControls(part) : part))
        .join(""),
    );
}

export function createTerminal(
  stdout: Stream,
  stderr: Stream,
  colourUnwanted: boolean,
  stdin?: NodeJS.ReadStream,
): Terminal {
  const coloured = stdout.isTTY === true && !colourUnwanted;
  let hasProgress = false;
  /** Replaces the line of progress. An empty text removes it. */
  function showProgress(text: string): void {
    const line = escapeControls(text).slice(0, (stderr.columns || 80) - 1);
    if (hasProgress || line !== "") stderr.write(`${CLEAR_LINE}${line}`);
    hasProgress = line !== "";
  }
  return {
    out: (text) => (showProgress(""), write(stdout, text)),
    err: (text) => (showProgress(""), write(stderr, text)),
    screen:
      stdout.isTTY === true
        ? {
            columns: () => stdout.columns || 80,
            rows: () => stdout.rows || 24,
            clear: () => void stdout.write("\u001b[H\u001b[J"),
          }
        : undefined,
    colour: (tone, text) => (coloured ? styleText(tone, text, { validateStream: false }) : text),
    async ask(question) {
      if (stdin?.isTTY !== true || stderr.isTTY !== true) return undefined;
      showProgress("");
      write(stderr, question);
      const lines = createInterface({ input: stdin });
      try {
        return await new Promise<string>((resolve) => {
          lines.once("line", resolve).once("close", () => resolve(""));
        });
      } finally {
        lines.close();
      }
    },
    async progress(what, work) {
      if (stderr.isTTY !== true) return work();
      const began = Date.now();
      const tell = () => showProgress(`${what}, ${Math.round((Date.now() - began) / 1_000)} s`);
      const timer = setInterval(tell, PATIENCE_MS);
      try {
        return await work();
      } finally {
        clearInterval(timer);
        showProgress("");
      }
    },
  };
}
