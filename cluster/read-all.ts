// Every entry under a prefix, page by page.

import { BrokerError } from "#core/errors.ts";
import { type Entry, MAX_PAGE, type Page, type Revision, type Store } from "./store.ts";

export interface Everything {
  readonly entries: readonly Entry[];
  /** Of the first page: the changes behind it, applied to these entries, lead to what is there. */
  readonly revision: Revision;
}

/** Throws `store-refused` when there are more than `most`. */
export async function readAll(store: Store, prefix: string, most: number): Promise<Everything> {
  const entries: Entry[] = [];
  let revision: Revision = 0n;
  for await (const page of pagesOf(store, prefix)) {
    if (entries.length === 0) revision = page.revision;
    entries.push(...page.entries);
    if (page.more && entries.length >= most)
      throw new BrokerError("store-refused", `more than ${most} entries exist under ${prefix}`, {
        hint: "another program writes there; give this cluster a prefix of its own in --store",
      });
  }
  return { entries, revision };
}

/** Each with what its key says behind the prefix. Throws like {@link readAll}. */
export async function readNamed(
  store: Store,
  prefix: string,
  most: number,
): Promise<readonly (Entry & { readonly name: string })[]> {
  const { entries } = await readAll(store, prefix, most);
  return entries.map((entry) => ({ ...entry, name: entry.key.slice(prefix.length) }));
}

/** For what is looked through and not kept. */
export async function* pagesOf(store: Store, prefix: string): AsyncGenerator<Page> {
  for (let after: string | undefined; ;) {
    const page = await store.range(prefix, {
      limit: MAX_PAGE,
      ...(after === undefined ? {} : { after }),
    });
    yield page;
    after = page.entries.at(-1)?.key;
    if (!page.more) return;
  }
}
