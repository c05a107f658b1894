// The members of one etcd: a question goes to one after the other until it is answered, and streams to the one that answers.

import { randomInt } from "node:crypto";
import type { Client, ClientDuplexStream } from "@grpc/grpc-js";
import { BrokerError, asError } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { pause } from "#io/wait.ts";
import { call, withToken } from "./call.ts";
import {
  isBusy,
  isLate,
  isPassing,
  isServiceError,
  needsLogin,
  refusal,
  wasSent,
} from "./failure.ts";
import type { Login } from "./login.ts";
import { type Request, type Response, type StreamCall, type UnaryCall, methodOf } from "./wire.ts";

/** From a question to its answer, over all members. A leader that died is replaced within two seconds. */
const ASK_LIMIT: Millis = 10 * SECOND;
/** The first member's time to answer; whenever one let it pass, the next has twice as long. */
const FIRST_LIMIT: Millis = 2 * SECOND;
/** Between two rounds over all members. */
const ROUND_REST: Millis = 100;

export interface AskOptions {
  readonly signal: AbortSignal;
  /** It changes what is stored: without an answer its outcome is unknown. */
  readonly changes?: boolean;
}

export interface Stream<Call extends StreamCall> {
  readonly frames: ClientDuplexStream<Request<Call>, Response<Call>>;
  /** Aborts when any caller gives up on the stream's member. */
  readonly abandoned: AbortSignal;
  /** Ends it, and what is asked next goes to another member. */
  leave(): void;
  end(): void;
}

export interface Members {
  /** The question may be carried out more than once: it must be one that bears that. */
  ask<Call extends UnaryCall>(
    name: Call,
    request: Request<Call>,
    options: AskOptions,
  ): Promise<Response<Call>>;
  stream<Call extends StreamCall>(name: Call, signal: AbortSignal): Promise<Stream<Call>>;
  close(): void;
}

/** `connect` is called again for each new connection. `diagnose` may know why a member drops connections. */
export function createMembers(
  names: readonly string[],
  connect: (member: string) => Promise<Client>,
  login: Login,
  diagnose: (member: string) => Promise<BrokerError | undefined> = async () => undefined,
): Members {
  // Not the first one for everybody.
  let index = randomInt(names.length);
  let isClosed = false;
  const open = (): Promise<Client> => {
    const client = connect(names[index] ?? "");
    // Whoever asks is told.
    client.catch(() => undefined);
    return client;
  };
  let current = open();
  let abandoning = new AbortController();
  const leave = (left: Promise<Client>): void => {
    if (left !== current || isClosed) return;
    index = (index + 1) % names.length;
    current = open();
    abandoning.abort();
    abandoning = new AbortController();
    close(left);
  };

  async function ask<Call extends UnaryCall>(
    name: Call,
    request: Request<Call>,
    { signal, changes = false }: AskOptions,
  ): Promise<Response<Call>> {
    if (isClosed) throw new BrokerError("internal", `${name} was asked of a store that is closed`);
    const end = performance.now() + ASK_LIMIT;
    let limit = FIRST_LIMIT;
    let mayBeDone = false;
    let isLoggedInAnew = false;
    let cause: Error | undefined;
    for (let failures = 0; performance.now() < end && !signal.aborted;) {
      const connection = current;
      const options = { signal, limit: Math.min(limit, end - performance.now()) };
      let isAsked = false;
      try {
        const client = await connection;
        const token = await login.token(client, options);
        isAsked = true;
        return await call(client, name, request, { ...options, token });
      } catch (thrown) {
        // That time ran out says less than what went wrong before.
        if (cause === undefined || !isLate(thrown)) cause = asError(thrown);
        if (isServiceError(thrown)) {
          // Refused again after a login, it is no matter of the token's age.
          if (needsLogin(thrown) && !isLoggedInAnew) {
            isLoggedInAnew = true;
            login.forget();
            continue;
          }
          if (!isPassing(thrown)) {
            if (mayBeDone) break;
            throw refusal(thrown);
          }
          // A short-lived token may expire again while other members are tried.
          isLoggedInAnew = false;
          mayBeDone ||= changes && isAsked && wasSent(thrown);
          if (wasSent(thrown)) limit *= 2;
          // What was left meanwhile takes no question any more.
        } else if (!(thrown instanceof BrokerError) && connection === current) throw thrown;
        if (!isBusy(thrown)) leave(connection);
        if (++failures % names.length === 0) await pause(ROUND_REST, signal);
      }
    }
    const isDropped = !mayBeDone && !signal.aborted && !isLate(cause);
    throw (
      (isDropped ? await diagnose(names[index] ?? "") : undefined) ?? unanswered(cause, mayBeDone)
    );
  }

  return {
    ask,
    async stream(name, signal) {
      const connection = current;
      const abandoned = abandoning.signal;
      const client = await connection;
      const token = await login
        .token(client, { signal, limit: FIRST_LIMIT })
        .catch((thrown: unknown) => {
          leave(connection);
          throw thrown;
        });
      const metadata = withToken(token);
      // Who is cut off from the other members would go on in silence.
      metadata.set("hasleader", "true");
      const { path, requestSerialize, responseDeserialize } = methodOf(name);
      const frames = client.makeBidiStreamRequest(
        path,
        requestSerialize,
        responseDeserialize,
        metadata,
      );
      const end = (): void => frames.cancel();
      // Whoever reads the frames sees an error too; behind the last reader nobody needs it.
      frames.on("error", (error) => {
        signal.removeEventListener("abort", end);
        if (isServiceError(error) && needsLogin(error)) login.forget();
      });
      signal.addEventListener("abort", end, { once: true });
      // The reader may have gone while the connection was made.
      if (signal.aborted) end();
      return {
        frames,
        abandoned,
        end,
        leave() {
          end();
          leave(connection);
        },
      };
    },
    close() {
      isClosed = true;
      close(current);
    },
  };
}

const close = (connection: Promise<Client>): void =>
  void connection.then(
    (client) => client.close(),
    () => undefined,
  );

function unanswered(cause: Error | undefined, mayBeDone: boolean): BrokerError {
  // gRPC wraps the system's error in its own status and notes.
  const reason = cause?.message
    .replace(/^\d+ [A-Z_]+: (No connection established\. Last error: (Error: )?)?/, "")
    .replace(/\.? Resolution note:.*/s, "");
  const why = reason === undefined ? "" : `: ${reason}`;
  return mayBeDone
    ? new BrokerError("outcome-unknown", `etcd took a change and gave no answer${why}`, {
        hint: "repeat the command; the change is not applied twice",
        cause,
      })
    : new BrokerError("store-unavailable", `etcd does not answer${why}`, {
        hint: why.includes("certificate")
          ? "check ca=, cert= and key= in --store: ca= must name the authority that signed etcd's certificate"
          : "check that its members run and can be reached; nodes serve without it",
        cause,
      });
}
