// What of etcd's v3 API is spoken here: messages and calls as in its rpc.proto and kv.proto, of which only the used fields.

import { type MethodDefinition, fromJSON } from "@grpc/proto-loader";

/**
 * Fields by their names, with number and type. Keys and values are `bytes` to etcd and text to us, enumerations are numbers: on
 * the wire that is the same.
 */
const MESSAGES = {
  Header: { revision: [3, "int64"] },
  KeyValue: {
    key: [1, "string"],
    create_revision: [2, "int64"],
    mod_revision: [3, "int64"],
    value: [5, "string"],
  },
  RangeRequest: {
    key: [1, "string"],
    range_end: [2, "bytes"],
    limit: [3, "int64"],
    revision: [4, "int64"],
  },
  RangeResponse: { header: [1, "Header"], kvs: [2, "KeyValue[]"], more: [3, "bool"] },
  PutRequest: { key: [1, "string"], value: [2, "string"], lease: [3, "int64"] },
  DeleteRequest: { key: [1, "string"] },
  Operation: {
    request_range: [1, "RangeRequest"],
    request_put: [2, "PutRequest"],
    request_delete_range: [3, "DeleteRequest"],
    request_txn: [4, "TxnRequest"],
  },
  Result: { response_range: [1, "RangeResponse"], response_txn: [4, "TxnResponse"] },
  Compare: {
    result: [1, "int32"],
    target: [2, "int32"],
    key: [3, "string"],
    create_revision: [5, "int64"],
    mod_revision: [6, "int64"],
    value: [7, "string"],
  },
  TxnRequest: {
    compare: [1, "Compare[]"],
    success: [2, "Operation[]"],
    failure: [3, "Operation[]"],
  },
  TxnResponse: { header: [1, "Header"], succeeded: [2, "bool"], responses: [3, "Result[]"] },
  GrantRequest: { TTL: [1, "int64"] },
  GrantResponse: { ID: [2, "int64"], TTL: [3, "int64"] },
  LeaseRequest: { ID: [1, "int64"] },
  RevokeResponse: {},
  KeepAliveResponse: { ID: [2, "int64"], TTL: [3, "int64"] },
  WatchRequest: { create_request: [1, "WatchCreate"], progress_request: [3, "WatchProgress"] },
  WatchCreate: {
    key: [1, "string"],
    range_end: [2, "bytes"],
    start_revision: [3, "int64"],
    progress_notify: [4, "bool"],
    filters: [5, "int32[]"],
    fragment: [8, "bool"],
  },
  WatchProgress: {},
  WatchResponse: {
    header: [1, "Header"],
    watch_id: [2, "int64"],
    created: [3, "bool"],
    canceled: [4, "bool"],
    compact_revision: [5, "int64"],
    cancel_reason: [6, "string"],
    fragment: [7, "bool"],
    events: [11, "Event[]"],
  },
  Event: { type: [1, "int32"], kv: [2, "KeyValue"] },
  StatusRequest: {},
  StatusResponse: {
    version: [2, "string"],
    dbSize: [3, "int64"],
    leader: [4, "int64"],
    errors: [8, "string[]"],
    dbSizeQuota: [12, "int64"],
  },
  AuthenticateRequest: { name: [1, "string"], password: [2, "string"] },
  AuthenticateResponse: { token: [2, "string"] },
} as const;

/** Calls by their names: service, what is sent, what comes back. */
const CALLS = {
  Range: ["KV", "RangeRequest", "RangeResponse"],
  Txn: ["KV", "TxnRequest", "TxnResponse"],
  LeaseGrant: ["Lease", "GrantRequest", "GrantResponse"],
  LeaseRevoke: ["Lease", "LeaseRequest", "RevokeResponse"],
  Status: ["Maintenance", "StatusRequest", "StatusResponse"],
  Authenticate: ["Auth", "AuthenticateRequest", "AuthenticateResponse"],
  LeaseKeepAlive: ["Lease", "LeaseRequest", "KeepAliveResponse"],
  Watch: ["Watch", "WatchRequest", "WatchResponse"],
} as const;

type Messages = typeof MESSAGES;
type Scalars = { bytes: Uint8Array; string: string; int64: string; int32: number; bool: boolean };
type Sent<Type> = Type extends keyof Scalars
  ? Scalars[Type]
  : Type extends `${infer One}[]`
    ? readonly Sent<One>[]
    : Type extends keyof Messages
      ? Message<Type>
      : never;
type Received<Type> = Type extends keyof Scalars
  ? Scalars[Type]
  : Type extends `${infer One}[]`
    ? readonly NonNullable<Received<One>>[]
    : Type extends keyof Messages
      ? Reply<Type> | null
      : never;
type TypeOf<Field> = Field extends readonly [number, infer Type] ? Type : never;

/** A message to be sent: what is left out has its default. */
export type Message<Name extends keyof Messages> = {
  readonly [Field in keyof Messages[Name]]?: Sent<TypeOf<Messages[Name][Field]>>;
};
/** A message that came: only messages within it may be missing. */
export type Reply<Name extends keyof Messages> = {
  readonly [Field in keyof Messages[Name]]: Received<TypeOf<Messages[Name][Field]>>;
};
export type StreamCall = "LeaseKeepAlive" | "Watch";
export type UnaryCall = Exclude<keyof typeof CALLS, StreamCall>;
export type Request<Call extends keyof typeof CALLS> = Message<(typeof CALLS)[Call][1]>;
export type Response<Call extends keyof typeof CALLS> = Reply<(typeof CALLS)[Call][2]>;

export type Method<Call extends keyof typeof CALLS> = MethodDefinition<
  Request<Call>,
  Response<Call>
>;

const definitions = define();

export function methodOf<Call extends keyof typeof CALLS>(call: Call): Method<Call> {
  const service = definitions[`etcdserverpb.${CALLS[call][0]}`];
  // What the encoder makes of the two tables above is what the types make of them.
  return (service as unknown as Record<Call, Method<Call>>)[call];
}

function define() {
  const messages = Object.entries(MESSAGES).map(([name, fields]) => [
    name,
    { fields: Object.fromEntries(Object.entries(fields).map(fieldOf)) },
  ]);
  const services = Object.values(CALLS).map(([service]) => [
    service,
    {
      methods: Object.fromEntries(
        Object.entries(CALLS)
          .filter(([, [of]]) => of === service)
          .map(([name, [, requestType, responseType]]) => [name, { requestType, responseType }]),
      ),
    },
  ]);
  const nested = Object.fromEntries([...messages, ...services]);
  const options = { keepCase: true, longs: String, defaults: true };
  return fromJSON({ nested: { etcdserverpb: { nested } } }, options);
}

function fieldOf([name, [id, type]]: [string, readonly [number, string]]) {
  const one = type.replace("[]", "");
  return [name, { id, type: one, ...(one === type ? {} : { rule: "repeated" }) }];
}
