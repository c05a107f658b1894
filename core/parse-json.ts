// JSON from outside, for a reader that checks the shape of the result.

/** Undefined for text that is not JSON. The parser's message would quote the text, which may be a secret. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
