// A server of pools and claims without its API: answers its parent until it is killed. Argument: the store's address.

import { systemClock } from "#service/system-clock.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import { toBrokerError } from "#core/errors.ts";
import type { Identity } from "#core/ipam/identity.ts";
import type { Kind } from "#core/ipam/objects.ts";
import { openBooks } from "#serve/books/open-books.ts";
import type { Request } from "#serve/objects.ts";

/** What the parent asks; reads show all that was answered before. */
export type Question =
  | { readonly submit: Request }
  | { readonly find: Identity }
  | { readonly list: Kind }
  | { readonly check: true };

/** Each answer has the number of its question. */
export type Reply = { readonly number: number } & (
  | { readonly answer: unknown }
  | { readonly code: string; readonly message: string }
);

const [address = ""] = process.argv.slice(2);
const surroundings = { clock: systemClock, trouble: () => undefined };
const central = await openCentralStore(address, surroundings);
const books = await openBooks(central, surroundings);

async function answer(question: Question): Promise<unknown> {
  if ("submit" in question) return books.submit(question.submit);
  if ("check" in question) return books.check();
  await books.fresh();
  return "find" in question ? books.find(question.find) : books.list(question.list).items;
}

process.on("message", ([number, question]: readonly [number, Question]) => {
  answer(question).then(
    (found) => process.send?.({ number, answer: found } satisfies Reply),
    (thrown: unknown) => {
      const { code, message } = toBrokerError(thrown);
      process.send?.({ number, code, message } satisfies Reply);
    },
  );
});
process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
process.send?.({ number: 0, answer: "ready" } satisfies Reply);
