// A watch: what is there, if that is wanted, and then every change, as long as the client listens.

import type { Change, Item, Version } from "#serve/objects.ts";
import { type Call, isTrue, numberOf, presenterOf, versionOf } from "./call.ts";
import { filterOf } from "./filter.ts";
import { atVersion } from "./object-text.ts";
import type { Presenter } from "./presenter.ts";
import { endSoon, write } from "./reply.ts";
import { badRequest, expired, statusBody } from "./status.ts";

/** Clients begin anew after that, as they do with Kubernetes. */
const MAX_SECONDS = 3_600;
/** How often a client hears how far it is, when nothing happens that concerns it. */
const BOOKMARK_MS = 30_000;

interface Wish {
  /** Undefined: from now on. */
  readonly from: Version | undefined;
  readonly initial: "objects" | "objects-and-end" | "none";
  readonly bookmarks: boolean;
  readonly seconds: number;
}

export async function watch(call: Call): Promise<void> {
  const { objects, resource, response } = call;
  const wish = wishOf(call.query);
  const [presenter, fits] = [presenterOf(call), filterOf(call)];
  // Whoever knows a version of another server must not be sent back before it.
  await objects.fresh();
  const { items, version } = objects.list(resource.source);
  using listening = listenUntil(call, wish.seconds);
  response.writeHead(200, { "Content-Type": "application/json" }).flushHeaders();
  if (wish.from !== undefined && wish.from > version) return endExpired(call, "is too new");
  const progress = { version: wish.initial === "none" ? (wish.from ?? version) : version };
  if (wish.initial !== "none") {
    for (const item of items)
      if (fits(item) && !(await write(response, presenter.event("ADDED", item))))
        return endExpired(call, "was not read in time");
    if (wish.initial === "objects-and-end")
      await write(response, presenter.bookmark(version, true));
  }
  using _ = wish.bookmarks ? tellProgress(call, presenter, progress) : undefined;
  const isOver = await follow(call, presenter, { fits, progress, signal: listening.signal });
  if (!isOver) return endExpired(call, "is too old");
  if (wish.bookmarks) await write(response, presenter.bookmark(progress.version, false));
  response.end();
}

function wishOf(query: URLSearchParams): Wish {
  const from = versionOf(query.get("resourceVersion"));
  const seconds = Math.min(numberOf(query, "timeoutSeconds") || MAX_SECONDS, MAX_SECONDS);
  const streamsList = isTrue(query, "sendInitialEvents");
  const saysSo = (query.get("sendInitialEvents") ?? "") !== "";
  if (saysSo && query.get("resourceVersionMatch") !== "NotOlderThan")
    throw badRequest("sendInitialEvents needs resourceVersionMatch=NotOlderThan");
  const isAnywhere = from === undefined || from === 0n;
  return {
    from: isAnywhere ? undefined : from,
    initial: streamsList ? "objects-and-end" : isAnywhere && !saysSo ? "objects" : "none",
    bookmarks: isTrue(query, "allowWatchBookmarks"),
    seconds,
  };
}

/** Until the client goes, its time is over, or the server closes. */
function listenUntil({ response, signal }: Call, seconds: number) {
  const end = new AbortController();
  const stop = () => end.abort();
  const timer = setTimeout(stop, seconds * 1_000);
  response.once("close", stop);
  signal.addEventListener("abort", stop, { once: true });
  if (signal.aborted) stop();
  return {
    signal: end.signal,
    [Symbol.dispose]: () => {
      clearTimeout(timer);
      response.off("close", stop);
      signal.removeEventListener("abort", stop);
      stop();
    },
  };
}

/** Every line is written whole, so that this one may come between any two. */
function tellProgress({ response }: Call, presenter: Presenter, progress: { version: Version }) {
  const timer = setInterval(() => {
    if (!response.writableNeedDrain) response.write(presenter.bookmark(progress.version, false));
  }, BOOKMARK_MS);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

/** False: the client is too far behind to be told everything. */
async function follow(
  { objects, response }: Call,
  presenter: Presenter,
  state: {
    readonly fits: (item: Item) => boolean;
    readonly progress: { version: Version };
    readonly signal: AbortSignal;
  },
): Promise<boolean> {
  const { progress, signal } = state;
  for await (const changes of objects.watch(progress.version, signal)) {
    if (changes === "expired") return false;
    for (const change of changes) {
      if (signal.aborted) return true;
      const text = eventOf(change, presenter, state.fits);
      if (text !== undefined && !(await write(response, text))) return signal.aborted;
      progress.version = change.version;
    }
  }
  return true;
}

/** What no longer fits is gone for this client; what fits by now is new to him. */
function eventOf(
  { before, after, version }: Change,
  presenter: Presenter,
  fits: (item: Item) => boolean,
): string | undefined {
  const old = before !== undefined && fits(before) ? before : undefined;
  if (after !== undefined && fits(after))
    return presenter.event(old === undefined ? "ADDED" : "MODIFIED", after);
  return old === undefined ? undefined : presenter.event("DELETED", atVersion(old, version));
}

/** Clients list anew after this. */
function endExpired({ response }: Call, why: string): void {
  if (response.destroyed) return;
  const object = statusBody(expired(`the resource version ${why}; list again`));
  endSoon(response, `${JSON.stringify({ type: "ERROR", object })}\n`);
}
