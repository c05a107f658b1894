// The text of an answer, whole or by lines, within a limit.

import type { IncomingMessage } from "node:http";
import { BrokerError } from "#core/errors.ts";

/** `who` sent it, for messages. */
export async function readText(
  response: IncomingMessage,
  maxBytes: number,
  who: string,
): Promise<string> {
  const parts: Buffer[] = [];
  let length = 0;
  for await (const part of response as AsyncIterable<Buffer>) {
    length += part.length;
    if (length > maxBytes)
      throw new BrokerError("internal", `${who}'s answer has more than ${maxBytes} bytes`);
    parts.push(part);
  }
  return Buffer.concat(parts, length).toString("utf8");
}

/** What comes while the answer goes on. */
export async function* linesOf(
  response: IncomingMessage,
  maxLength: number,
  who: string,
): AsyncGenerator<string> {
  response.setEncoding("utf8");
  let rest = "";
  for await (const chunk of response as AsyncIterable<string>) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    if (rest.length > maxLength)
      throw new BrokerError("internal", `${who} sent an event that is too long`, {
        hint: "report this with its version",
      });
    yield* lines;
  }
}

/** Undefined when it is not JSON: the schema that every reader applies tells so. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
