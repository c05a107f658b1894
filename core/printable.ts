// Keeps text that guests and tenants choose from moving the cursor or reordering a line.

/** Unicode's Cc, Zl, Zp and Bidi_Control. With those names, the first log line would wait for ICU to build its tables. */
// oxlint-disable-next-line no-control-regex -- finding them is the purpose
export const CONTROLS = /[\0-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/gu;

/** Writes control characters as JSON escapes, so that one line of JSON keeps its meaning. */
export const escapeControls = (text: string): string =>
  text.replaceAll(
    CONTROLS,
    (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );

/** At most 253 printable characters. V8 compiles the pattern at the first call; in a schema, it would do so at every start. */
export const isLabelText = (text: string): boolean => /^\P{C}{0,253}$/u.test(text);
