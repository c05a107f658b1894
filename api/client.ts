// The API from the other side: what the commands use to talk to a running broker.

import * as z from "zod/mini";
import { BrokerError, type ErrorCode, errorCodes } from "#core/errors.ts";
import { parseJson } from "#core/parse-json.ts";
import { linesOf, readText } from "./answer-text.ts";
import {
  type ReservationAnswer,
  type ReservationRequest,
  reservationAnswer,
  reservationsAnswer,
} from "./reservations.ts";
import {
  type AttachAnswer,
  type AttachRequest,
  type DetachAnswer,
  attachAnswer,
  detachAnswer,
} from "./vm-ports.ts";
import {
  type VmAnswer,
  type VmReleaseAnswer,
  type VmRequest,
  vmAnswer,
  vmReleaseAnswer,
  vmsAnswer,
  type ImportAnswer,
  type ImportRequest,
  importAnswer,
} from "./vms.ts";
import {
  RECENT_TOLD,
  type AddressAnswer,
  type ForgetAnswer,
  type FsckAnswer,
  type HealthAnswer,
  type LabelAnswer,
  type LeaseAnswer,
  type RecordedEvent,
  type StatusAnswer,
  addressAnswer,
  errorAnswer,
  forgetAnswer,
  fsckAnswer,
  healthAnswer,
  labelAnswer,
  leasesAnswer,
  recordedEvent,
  statusAnswer,
} from "./contract.ts";
import {
  type BlockAnswer,
  type BlockRequest,
  type RemovalAnswer,
  type RemovalRequest,
  blockAnswer,
  removalAnswer,
} from "./blocks.ts";
import { ANSWER_LIMIT_MS, type RequestOptions, open } from "./broker-connection.ts";
import { type SettingsAnswer, settingsAnswer } from "./settings.ts";
import { type HistoryAnswer, type HistoryQuery, historyAnswer } from "./history.ts";

/** Largest answer that is read: 65,536 leases take about 30 MiB. */
export const MAX_ANSWER_BYTES = 256 * 1024 * 1024;
/** Longest line of an event stream. */
const MAX_LINE_LENGTH = 64 * 1024;
/** How long fsck may take, which looks at every lease up to four times. */
const FSCK_LIMIT_MS = 600_000;
const BROKER = "the broker";

/** A VM waits up to 45 s for the address that it has on another node. */
const ATTACH_LIMIT_MS = 60_000;

const portsPath = (name: string, port: string | undefined): string =>
  `/v1/vms/${encodeURIComponent(name)}/ports${port === undefined ? "" : `/${encodeURIComponent(port)}`}`;

export interface ApiClient {
  status(): Promise<StatusAnswer>;
  settings(): Promise<SettingsAnswer["settings"]>;
  leases(): Promise<readonly LeaseAnswer[]>;
  /** With `look` also whether it is in use, which takes about a second. */
  address(ip: string, look?: "look"): Promise<AddressAnswer>;
  /** Refused with `address-unavailable` while the address is in use, unless by `force`. */
  forgetLease(
    ip: string,
    wish?: { readonly sequence?: number; readonly force?: boolean },
  ): Promise<ForgetAnswer>;
  reservations(): Promise<readonly ReservationAnswer[]>;
  reserve(request: ReservationRequest): Promise<ReservationAnswer>;
  unreserve(ip: string): Promise<ReservationAnswer>;
  vms(): Promise<readonly VmAnswer[]>;
  importHosts(request: ImportRequest): Promise<ImportAnswer>;
  setVm(name: string, request: VmRequest): Promise<VmAnswer>;
  removeVm(name: string): Promise<VmAnswer>;
  releaseVm(name: string): Promise<VmReleaseAnswer>;
  attachVm(name: string, port: string, request: AttachRequest): Promise<AttachAnswer>;
  /** Without `port`, all ports of the VM. */
  detachVm(name: string, port?: string): Promise<DetachAnswer>;
  /** Says which virtual machine the guest on this address is; with an empty text, that nobody knows. */
  labelGuest(ip: string, vmID: string): Promise<LabelAnswer>;
  /** Compares the ledger with what is there; with `repair` the differences are mended. */
  fsck(repair: boolean): Promise<FsckAnswer>;
  addBlock(request: BlockRequest): Promise<BlockAnswer>;
  removeBlock(request: RemovalRequest): Promise<RemovalAnswer>;
  history(query: HistoryQuery): Promise<HistoryAnswer>;
  ready(): Promise<HealthAnswer>;
  /** Ends when the broker or the signal ends it, and with `recentOnly` when the recent events are told. */
  events(options: EventsOptions): AsyncGenerator<RecordedEvent>;
}

export interface EventsOptions {
  readonly replay: boolean;
  readonly signal: AbortSignal;
  readonly recentOnly?: boolean;
}

/** A client of the broker behind the socket. Every method throws the broker's own error, or `not-ready` when none runs. */
export function createApiClient(socketPath: string): ApiClient {
  const call = async <Schema extends z.ZodMiniType>(
    schema: Schema,
    method: string,
    path: string,
    options: RequestOptions = {},
  ) => {
    const response = await open(socketPath, method, path, options);
    const text = await readText(response, MAX_ANSWER_BYTES, BROKER);
    const status = response.statusCode ?? 0;
    if (status !== 200 && status !== options.alsoGood) throw errorOf(status, text);
    return understand(schema, text);
  };
  return {
    status: () => call(statusAnswer, "GET", "/v1/status"),
    settings: async () => (await call(settingsAnswer, "GET", "/v1/settings")).settings,
    leases: async () => (await call(leasesAnswer, "GET", "/v1/leases")).leases,
    address: (ip, look) =>
      call(
        addressAnswer,
        "GET",
        `/v1/leases/${encodeURIComponent(ip)}${look === undefined ? "" : "?look=1"}`,
      ),
    forgetLease(ip, { sequence, force } = {}) {
      const wish = new URLSearchParams();
      if (sequence !== undefined) wish.set("sequence", String(sequence));
      if (force === true) wish.set("force", "1");
      return call(
        forgetAnswer,
        "DELETE",
        `/v1/leases/${encodeURIComponent(ip)}?${wish.toString()}`,
      );
    },
    reservations: async () =>
      (await call(reservationsAnswer, "GET", "/v1/reservations")).reservations,
    reserve: (request) =>
      call(reservationAnswer, "POST", "/v1/reservations", { body: JSON.stringify(request) }),
    unreserve: (ip) =>
      call(reservationAnswer, "DELETE", `/v1/reservations/${encodeURIComponent(ip)}`),
    vms: async () => (await call(vmsAnswer, "GET", "/v1/vms")).vms,
    importHosts: (request) =>
      call(importAnswer, "POST", "/v1/vms", { body: JSON.stringify(request) }),
    setVm: (name, request) =>
      call(vmAnswer, "PUT", `/v1/vms/${encodeURIComponent(name)}`, {
        body: JSON.stringify(request),
      }),
    removeVm: (name) => call(vmAnswer, "DELETE", `/v1/vms/${encodeURIComponent(name)}`),
    releaseVm: (name) =>
      call(vmReleaseAnswer, "DELETE", `/v1/vms/${encodeURIComponent(name)}/leases`),
    attachVm: (name, port, request) =>
      call(attachAnswer, "PUT", portsPath(name, port), {
        body: JSON.stringify(request),
        patience: ATTACH_LIMIT_MS,
      }),
    detachVm: (name, port) => call(detachAnswer, "DELETE", portsPath(name, port)),
    labelGuest: (ip, vmID) =>
      call(labelAnswer, "PUT", `/v1/leases/${encodeURIComponent(ip)}/vm`, {
        body: JSON.stringify({ vmID }),
      }),
    fsck: (repair) =>
      call(fsckAnswer, "POST", "/v1/fsck", {
        body: JSON.stringify({ repair }),
        patience: FSCK_LIMIT_MS,
      }),
    addBlock: (request) =>
      call(blockAnswer, "POST", "/v1/pool/blocks", {
        body: JSON.stringify(request),
        patience: FSCK_LIMIT_MS,
      }),
    removeBlock: (request) =>
      call(removalAnswer, "POST", "/v1/pool/blocks/remove", {
        body: JSON.stringify(request),
        patience: FSCK_LIMIT_MS,
      }),
    history(query) {
      const search = new URLSearchParams();
      for (const [name, value] of Object.entries(query))
        if (value !== undefined) search.set(name, String(value));
      return call(historyAnswer, "GET", `/v1/history?${search.toString()}`);
    },
    ready: () => call(healthAnswer, "GET", "/readyz", { alsoGood: 503 }),
    events: (options) => readEvents(socketPath, options),
  };
}

async function* readEvents(
  socketPath: string,
  options: EventsOptions,
): AsyncGenerator<RecordedEvent> {
  const response = await open(socketPath, "GET", `/v1/events?replay=${options.replay ? 1 : 0}`, {
    signal: options.signal,
    patience: options.recentOnly === true ? ANSWER_LIMIT_MS : 0,
  });
  if (response.statusCode !== 200)
    throw errorOf(response.statusCode ?? 0, await readText(response, MAX_ANSWER_BYTES, BROKER));
  for await (const line of linesOf(response, MAX_LINE_LENGTH, BROKER)) {
    if (options.recentOnly === true && line === RECENT_TOLD) return;
    if (line.startsWith("data: ")) yield understand(recordedEvent, line.slice(6));
  }
}

function understand<Schema extends z.ZodMiniType>(schema: Schema, text: string): z.infer<Schema> {
  const parsed = z.safeParse(schema, parseJson(text));
  if (parsed.success) return parsed.data;
  const issue = parsed.error.issues[0];
  throw new BrokerError(
    "unsupported-version",
    `the broker's answer is invalid: ${issue?.path.join(".") ?? ""} ${issue?.message ?? ""}`,
    {
      hint: "broker and command must be at most two minor versions apart; compare `cocoon-net --version` with the running broker",
    },
  );
}

function errorOf(status: number, text: string): BrokerError {
  const parsed = z.safeParse(errorAnswer, parseJson(text));
  if (!parsed.success)
    return new BrokerError("internal", `the broker answered with status ${status} and no reason`, {
      hint: "see the broker's log",
    });
  const { code, message, details, hint } = parsed.data;
  return new BrokerError(isErrorCode(code) ? code : "internal", message, { details, hint });
}

const isErrorCode = (code: string): code is ErrorCode =>
  (errorCodes as readonly string[]).includes(code);
