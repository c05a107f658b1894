// The routes for the history and for the pool's blocks: their handlers, and the checks of their input.

import * as z from "zod/mini";
import {
  type BlockAnswer,
  type BlockRequest,
  type RemovalAnswer,
  type RemovalRequest,
  blockRequest,
  removalRequest,
} from "#api/blocks.ts";
import { type HistoryAnswer, type HistoryQuery, MAX_HISTORY_ENTRIES } from "#api/history.ts";
import type { SettingsAnswer } from "#api/settings.ts";
import type { VmPortHandlers } from "#api/vm-ports.ts";
import { BrokerError } from "#core/errors.ts";

export interface OperatorHandlers {
  readonly vmPorts: VmPortHandlers;
  settings(): SettingsAnswer["settings"];
  history(query: HistoryQuery): Promise<HistoryAnswer>;
  addBlock(request: BlockRequest): Promise<BlockAnswer>;
  removeBlock(request: RemovalRequest): Promise<RemovalAnswer>;
}

const RFC_3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[-+ ]\d\d:\d\d)$/i;

export function historyQueryOf(query: URLSearchParams): HistoryQuery {
  const number = (name: string, least: number, most: number): number | undefined => {
    const text = query.get(name);
    if (text === null) return undefined;
    // A query turns the + of an offset into a blank.
    const isDate = name !== "limit" && RFC_3339.test(text);
    const value = isDate ? Date.parse(text.replace(/ (?=\d\d:\d\d$)/, "+")) : Number(text);
    if ((isDate || /^\d+$/.test(text)) && value >= least && value <= most) return value;
    throw new BrokerError(
      "invalid-request",
      `\`${name}\` is not a whole number from ${least} to ${most}`,
      { hint: "times are milliseconds since 1970, or RFC 3339" },
    );
  };
  const only = query.get("only") ?? undefined;
  if (only !== undefined && only !== "holdings" && only !== "events")
    throw new BrokerError("invalid-request", "`only` is neither holdings nor events", {
      hint: "leave it out to get both",
    });
  return {
    subject: query.get("subject") || undefined,
    at: number("at", 0, Number.MAX_SAFE_INTEGER),
    since: number("since", 0, Number.MAX_SAFE_INTEGER),
    limit: number("limit", 1, MAX_HISTORY_ENTRIES),
    only,
  };
}

export function blockRequestOf(body: unknown): BlockRequest {
  const parsed = z.safeParse(blockRequest, body);
  if (parsed.success) return parsed.data;
  throw new BrokerError("invalid-request", "the body does not describe a block", {
    hint: 'send {"subnet": "10.77.101.0/24"}',
  });
}

export function removalRequestOf(body: unknown): RemovalRequest {
  const parsed = z.safeParse(removalRequest, body);
  if (parsed.success) return parsed.data;
  throw new BrokerError("invalid-request", "the body does not describe a block to remove", {
    hint: 'send {"subnet": "10.77.101.0/24"}; the only other key is "dryRun"',
  });
}
