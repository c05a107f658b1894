// Bugs to plant in the journal.

import { LOST_WRITE, type Planted, edit } from "./planted.ts";

export const plantedInJournal: readonly Planted[] = [
  {
    bug: "a file given up counts with the write that failed",
    reportedAs: /the ledger is damaged/,
    edits: [
      edit(
        "journal/open-file.ts",
        "    await this.#file.write(frame, end);\n    this.#written = { frames: frames + 1, end: end + frame.length };",
        "    this.#written = { frames: frames + 1, end: end + frame.length };\n    await this.#file.write(frame, end);",
      ),
      edit(
        "journal/open-file.ts",
        "const { frames, end } = this.#flushed;\n    return",
        "const { frames, end } = this.#written;\n    return",
      ),
    ],
  },
  {
    bug: "a merge revives deleted keys",
    reportedAs: /only the disk has|for ever|had cooled longer/,
    edits: [
      edit(
        "journal/merge.ts",
        "if (value === undefined) latest.delete(key);",
        "if (value === undefined) return;",
      ),
    ],
  },
  {
    bug: "what a killed process left to the kernel is not written again",
    reportedAs: LOST_WRITE,
    edits: [
      edit(
        "journal/writer.ts",
        "first.length === 0 ? options.rest.unflushed : [...options.rest.unflushed, first]",
        "first.length === 0 ? [] : [first]",
      ),
    ],
  },
];
