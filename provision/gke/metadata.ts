// Google's metadata server: who this machine is, and the tokens and scopes of its service account.

import * as z from "zod/mini";
import { parseJson } from "#core/parse-json.ts";
import type { NodeIdentity } from "#state/provisioning-journal.ts";
import { failure } from "#provision/errors.ts";
import { MetadataServer } from "#provision/metadata-server.ts";
import type { Timing } from "#provision/retry.ts";

const DEFAULT_HOST = "169.254.169.254";
const FLAVOR = "Metadata-Flavor";
const ACCOUNT = "/instance/service-accounts/default";
const zoneForm = /^projects\/[0-9]+\/zones\/([a-z0-9-]+)$/;
/** Of instances and projects; the latter may have a domain before them. */
const nameForm = /^[a-z][-a-z0-9.:]{0,127}$/;
const macForm = /^[0-9a-f]{2}(:[0-9a-f]{2}){5}$/i;

export interface MetadataOptions {
  /** `host[:port]`, with or without scheme; the link-local address when undefined. */
  readonly host: string | undefined;
  readonly timing: Timing;
  /** Milliseconds that one call may take; smaller bounds stay. */
  readonly callDeadline: number;
}

/** A token, and the time at which it ends in milliseconds since 1970. */
export interface Token {
  readonly value: string;
  readonly expires: number;
}

const tokenSchema = z.object({
  access_token: z.string().check(z.minLength(1), z.maxLength(16_384)),
  expires_in: z.number().check(z.gte(0)),
});

export class Metadata {
  readonly #server: MetadataServer;
  readonly #timing: Timing;

  constructor({ host = DEFAULT_HOST, timing, callDeadline }: MetadataOptions) {
    const url = /^https?:\/\//.test(host) ? host : `http://${host}`;
    this.#timing = timing;
    this.#server = new MetadataServer({
      cloud: "Google",
      base: `${url.replace(/\/+$/, "")}/computeMetadata/v1`,
      timing,
      callDeadline,
      headers: async () => ({ [FLAVOR]: "Google" }),
      refuse: ({ headers }) =>
        headers[FLAVOR.toLowerCase()] === "Google" ? undefined : "the answer is not Google's",
    });
  }

  /** Undefined where this is not Google's: nothing there, another cloud's, a captive portal. */
  async identity(signal: AbortSignal): Promise<NodeIdentity | undefined> {
    const place = await this.#server.detect(["/instance/zone"], zoneForm, signal);
    // The project in it is a number, not the project's ID.
    const zone = zoneForm.exec(place ?? "")?.[1];
    if (zone === undefined) return undefined;
    const [instance, name, project] = await Promise.all([
      this.#required("/instance/id", signal, /^[0-9]+$/),
      this.#required("/instance/name", signal, nameForm),
      this.#required("/project/project-id", signal, nameForm),
    ]);
    return { instance, name, zone, project };
  }

  /** Lower case, with colons. */
  async mac(signal: AbortSignal): Promise<string> {
    const path = "/instance/network-interfaces/0/mac";
    return (await this.#required(path, signal, macForm)).toLowerCase();
  }

  /** OAuth scopes of the default service account; none when the machine has no account. */
  async scopes(signal: AbortSignal): Promise<readonly string[]> {
    const text = await this.#server.read([`${ACCOUNT}/scopes`], signal);
    return (text ?? "").split(/\s+/).filter((scope) => scope !== "");
  }

  /**
   * With all the scopes that the machine has: asking for one that it has not, or has under a wider name, could be
   * refused. Throws `cloud-denied` when the machine has no service account.
   */
  async token(signal: AbortSignal): Promise<Token> {
    const text = await this.#server.read([`${ACCOUNT}/token`], signal);
    if (text === undefined)
      throw failure(
        "cloud-denied",
        "this machine has no service account",
        "give the node a service account with the role of packaging/gke-role.yaml, or set GOOGLE_APPLICATION_CREDENTIALS",
      );
    const { data } = tokenSchema.safeParse(parseJson(text));
    if (data === undefined) throw this.#server.unavailable("returned an invalid token");
    return { value: data.access_token, expires: this.#timing.now() + data.expires_in * 1_000 };
  }

  async #required(path: string, signal: AbortSignal, form: RegExp): Promise<string> {
    const text = await this.#server.read([path], signal, form);
    if (text === undefined) throw this.#server.unavailable(`has no ${path}`);
    return text;
  }
}
