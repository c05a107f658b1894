// Requests in progress, including watches and event streams. Each ends when its caller's credentials are revoked or changed.

import type { ServerResponse } from "node:http";
import { isDeepStrictEqual } from "node:util";
import type { Caller } from "./caller.ts";
import type { Authenticate, Credentials } from "./identify.ts";

export class OpenRequests {
  readonly #open = new Map<
    ServerResponse,
    { readonly caller: Caller; readonly authenticate: Authenticate }
  >();

  add(response: ServerResponse, caller: Caller, authenticate: Authenticate): void {
    this.#open.set(response, { caller, authenticate });
    response.once("close", () => this.#open.delete(response));
  }

  endRevoked(credentials: Credentials, now: number): void {
    for (const [response, { caller, authenticate }] of this.#open)
      if (!isDeepStrictEqual(authenticate(credentials, now), caller)) response.destroy();
  }
}
