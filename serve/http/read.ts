// GET of one object, and of many: by pages, or all at once.

import type { Item, Version } from "#serve/objects.ts";
import { type Call, numberOf, presenterOf, versionOf } from "./call.ts";
import { type Position, readContinue, writeContinue } from "./continue.ts";
import { filterOf } from "./filter.ts";
import { placeBehind } from "./in-order.ts";
import type { ListMetadata } from "./presenter.ts";
import { sendText, write } from "./reply.ts";
import { currentItem } from "./scope.ts";
import { StatusError, expired } from "./status.ts";

/** Objects that a client gets at once when it asks for pages. */
const MAX_PAGE = 1_000;
/** Characters that are gathered before they are written. */
const CHUNK = 64 * 1_024;

export async function getOne(call: Call, name: string): Promise<void> {
  await freshFor(call);
  sendText(call.response, 200, presenterOf(call).single(await currentItem(call, name)));
}

export async function getMany(call: Call): Promise<void> {
  const { objects, query, resource } = call;
  const position = readContinue(query.get("continue"), resource);
  await freshFor(call);
  const { items, version } = objects.list(resource.source);
  refuseOtherMoments(query, version);
  const limit = numberOf(query, "limit") ?? 0;
  const page = pageOf(items, {
    after: position?.after,
    limit: limit === 0 ? Infinity : Math.min(limit, MAX_PAGE),
    fits: filterOf(call),
  });
  // The first page's version: a watch from there on brings what has changed since, on every page.
  const resourceVersion = position?.version ?? String(version);
  const last = page.hasMore ? page.items.at(-1) : undefined;
  await sendList(call, page.items, {
    resourceVersion,
    ...(last === undefined
      ? {}
      : { continue: writeContinue(resource, { version: resourceVersion, after: last }) }),
  });
}

/** Whoever is content with any moment says so by a version. */
async function freshFor({ objects, query }: Call): Promise<void> {
  if (versionOf(query.get("resourceVersion")) === undefined) await objects.fresh();
}

/** There is one moment, and it is now. */
function refuseOtherMoments(query: URLSearchParams, version: Version): void {
  const asked = versionOf(query.get("resourceVersion")) ?? 0n;
  if (asked > version)
    throw new StatusError(
      504,
      "Timeout",
      `Too large resource version: ${asked}, current: ${version}`,
      {
        causes: [{ reason: "ResourceVersionTooLarge", message: "Too large resource version" }],
        retryAfterSeconds: 1,
      },
    );
  if (query.get("resourceVersionMatch") === "Exact" && asked !== version)
    throw expired(`the resource version ${asked} is no longer there; list again`);
}

interface Page {
  readonly items: readonly Item[];
  readonly hasMore: boolean;
}

function pageOf(
  items: readonly Item[],
  wish: {
    readonly after: Position["after"] | undefined;
    readonly limit: number;
    readonly fits: (item: Item) => boolean;
  },
): Page {
  const page: Item[] = [];
  const { after } = wish;
  const first = after === undefined ? 0 : placeBehind(items, after);
  for (let at = first; at < items.length; at++) {
    const item = items[at];
    if (item === undefined || !wish.fits(item)) continue;
    if (page.length === wish.limit) return { items: page, hasMore: true };
    page.push(item);
  }
  return { items: page, hasMore: false };
}

async function sendList(call: Call, items: readonly Item[], metadata: ListMetadata): Promise<void> {
  const { response } = call;
  const { list } = presenterOf(call);
  let text = list.before(metadata);
  let comma = "";
  for (const item of items) {
    text += comma + list.entry(item);
    comma = ",";
    if (text.length < CHUNK) continue;
    if (!response.headersSent) response.writeHead(200, { "Content-Type": "application/json" });
    if (!(await write(response, text))) return void response.destroy();
    text = "";
  }
  text += list.after;
  if (response.headersSent) response.end(text);
  else sendText(response, 200, text);
}
