// Shortens a list for a message.

/** `a`, `b`, `and 3 more`. */
export const firstFew = (items: readonly string[], most: number): readonly string[] =>
  items.length > most ? [...items.slice(0, most), `and ${items.length - most} more`] : items;

/** `a, b and 3 more`. */
export const listFirst = (items: readonly string[], most: number): string =>
  items.slice(0, most).join(", ") + (items.length > most ? ` and ${items.length - most} more` : "");
