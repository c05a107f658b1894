// Quotes a name for a command that a message tells the operator to run.

/** The text as one word of a POSIX shell. */
export const shellWord = (text: string): string =>
  /^[\w.,:/@-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;
