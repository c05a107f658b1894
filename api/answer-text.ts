// The text of an answer, whole or by lines, within a limit.

import type { IncomingMessage } from "node:http";
import { BrokerError } from "#core/errors.ts";
import { readAnswer } from "#io/http.ts";

/** `who` sent it, for messages. */
export const readText = (
  response: IncomingMessage,
  maxBytes: number,
  who: string,
): Promise<string> =>
  readAnswer(
    response,
    maxBytes,
    () => new BrokerError("internal", `${who}'s answer has more than ${maxBytes} bytes`),
  );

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
