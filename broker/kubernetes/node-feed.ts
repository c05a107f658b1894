// Task: keeps a copy of the cluster's Nodes current, at little cost to the API server. It lists once, and resumes a broken watch.

import { type NodeList, WATCH_SECONDS, listNodes, watchNodes } from "#api/kubernetes-nodes.ts";
import { type KubernetesAccess, retryDelay } from "#api/kubernetes-request.ts";
import { type BrokerError, toBrokerError } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import type { Timer } from "#broker/keeper.ts";
import type { Task } from "#broker/task.ts";
import { pause } from "#io/wait.ts";

/** A proxy that ends every watch at once must not cause a busy loop. */
const LEAST_PAUSE: Millis = SECOND / 10;
/** A server that stops ends all watches together. Their next requests are spread over this time for each Node. */
const [WATCH_SPREAD, LIST_SPREAD] = [1, 5];
/** A server refuses a resource version in the watch's first event. */
const REFUSAL_TIME: Millis = SECOND;

export interface NodeFeedOptions {
  readonly access: KubernetesAccess;
  /** The Nodes have changed, or are current again after a failure. */
  readonly changed: (list: NodeList) => void;
  readonly failed: (error: BrokerError) => void;
  /** Whether the copy may count as current while a resumed watch still catches up. */
  readonly mayResume: () => boolean;
}

export interface NodeFeed extends Task {
  /** Tries the first list before the task runs. */
  begin(signal: AbortSignal): Promise<void>;
}

export function createNodeFeed(
  options: NodeFeedOptions,
  timer: Timer = { now: () => performance.now(), pause },
): NodeFeed {
  const { access } = options;
  /** Undefined while the Nodes must be listed. */
  let list: NodeList | undefined;
  let isCurrent = false;
  let failures = 0;
  let wait: Millis = 0;

  function report(current: NodeList): void {
    isCurrent = true;
    options.changed(current);
  }

  /** Returns false when the Nodes must be listed again. */
  async function watch(current: NodeList, signal: AbortSignal): Promise<boolean> {
    const [isResumed, from, begun] = [!isCurrent, current.resourceVersion, timer.now()];
    const ended = new AbortController();
    const confirm = async (): Promise<void> => {
      await timer.pause(REFUSAL_TIME, ended.signal);
      if (ended.signal.aborted) return;
      failures = 0;
      if (!isCurrent) report(current);
    };
    const listeners = { accepted: () => void confirm(), changed: () => report(current) };
    const isKept = await watchNodes(access, current, listeners, signal).finally(() =>
      ended.abort(),
    );
    failures = 0;
    // A server whose etcd was restored accepts a version of its future, and then sends not even a bookmark.
    const wasSilent =
      current.resourceVersion === from && timer.now() - begun > (WATCH_SECONDS * SECOND) / 2;
    if (!isKept || (isResumed && wasSilent)) return false;
    if (!isCurrent) report(current);
    return true;
  }

  /** Lists or watches once. Returns the wait before the next request. */
  async function read(signal: AbortSignal): Promise<Millis> {
    try {
      if (list === undefined || (!isCurrent && !options.mayResume())) {
        list = await listNodes(access, signal);
        report(list);
        return 0;
      }
      const { size } = list.nodes;
      if (!(await watch(list, signal))) list = undefined;
      return LEAST_PAUSE + Math.random() * size * (list === undefined ? LIST_SPREAD : WATCH_SPREAD);
    } catch (thrown) {
      isCurrent = false;
      if (!signal.aborted) options.failed(toBrokerError(thrown));
      return retryDelay(thrown, failures++);
    }
  }

  return {
    name: "kubernetes nodes",
    begin: async (signal) => void (wait = await read(signal)),
    async run(signal) {
      for (;;) {
        await timer.pause(wait, signal);
        if (signal.aborted) return;
        wait = await read(signal);
      }
    },
  };
}
