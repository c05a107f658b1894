// Keeps text that guests and tenants choose from moving the cursor or reordering a line.

export const CONTROLS = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

/** Writes control characters as JSON escapes, so that one line of JSON keeps its meaning. */
export const escapeControls = (text: string): string =>
  text.replaceAll(
    CONTROLS,
    (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
