// Who asks: by the socket, a client's certificate, a bearer token, or the word of a Kubernetes API server.

import type { X509Certificate } from "node:crypto";
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { TLSSocket } from "node:tls";
import { orUndefined } from "#core/errors.ts";
import { isIssuedBy } from "./certificates.ts";
import type { Caller } from "./caller.ts";
import { CONTROLLERS, type Rights, operator, rightsOf } from "./roles.ts";
import type { TokenBook } from "./token-book.ts";

/** What is believed at this moment. */
export interface Credentials {
  readonly tokens: TokenBook;
  readonly clientCa: readonly X509Certificate[];
  readonly requestheaderCa: readonly X509Certificate[];
  /** Of the API server's certificate. Empty: any, as Kubernetes has it, which publishes an empty list where none was set. */
  readonly allowedNames: readonly string[];
  /** The extra that names a user's project. Empty: there are no projects, and the API server's own roles have decided. */
  readonly projectKey: string;
}

const EXTRA = "x-remote-extra-";
/** What says who somebody is. Nobody behind us may read it, for he might believe it. */
const TELLING = /^(authorization|x-remote-.*)$/i;

/** Only root can open the socket. */
const root: Omit<Caller, "address"> = { user: "root", groups: [], ...operator };

/** Checks a request's certificate or token. Undefined: the caller is unknown. An open request is checked again after a reload. */
export type Authenticate = (credentials: Credentials, now: number) => Caller | undefined;

/** Takes every header that identifies the caller out of the request. */
export function identify(request: IncomingMessage): Authenticate {
  const { socket } = request;
  const headers = { ...request.headers };
  const isForwarded = headers["x-remote-user"] !== undefined;
  const headersDistinct = isForwarded ? { ...request.headersDistinct } : {};
  if (isForwarded) forget(request.headersDistinct);
  forget(request.headers);
  request.rawHeaders = request.rawHeaders.filter(
    (_, index, all) => !TELLING.test(all[index - (index % 2)] ?? ""),
  );
  return (credentials, now) => callerOf({ socket, headers, headersDistinct }, credentials, now);
}

function callerOf(
  request: Pick<IncomingMessage, "socket" | "headers" | "headersDistinct">,
  credentials: Credentials,
  now: number,
): Caller | undefined {
  const { socket, headers } = request;
  if (!(socket instanceof TLSSocket)) return { ...root, address: "socket" };
  const address = socket.remoteAddress ?? "gone";
  const certificate = isVerified(socket) ? socket.getPeerX509Certificate() : undefined;
  if (certificate !== undefined && isFrontProxy(certificate, credentials, now)) {
    const told = toldBy(request.headersDistinct, credentials.projectKey);
    if (told !== undefined) return { address, ...told };
  }
  const isUsers = certificate !== undefined && !isOfPage(headers);
  if (isUsers && isIssuedBy(certificate, credentials.clientCa, now)) {
    const { names, groups } = subjectOf(certificate);
    const [user] = names;
    if (user !== undefined) return { user, groups, address, ...rightsOf(groups) };
  }
  const [token] = /(?<=^bearer +)[^\s,]+$/i.exec(headers.authorization ?? "") ?? [];
  const known = token === undefined ? undefined : credentials.tokens.find(token);
  return known && { ...known, groups: [], address };
}

/** An authority that is trusted may have its certificate from another, which is not. */
const isVerified = ({ authorized, authorizationError }: TLSSocket): boolean =>
  authorized || String(authorizationError) === "UNABLE_TO_GET_ISSUER_CERT";

/** A browser shows its user's certificate for every page that has it ask, whoever wrote the page. */
const isOfPage = (headers: IncomingHttpHeaders): boolean =>
  headers.origin !== undefined || (headers["sec-fetch-site"] ?? "none") !== "none";

function isFrontProxy(
  certificate: X509Certificate,
  { requestheaderCa, allowedNames }: Credentials,
  now: number,
): boolean {
  return (
    isIssuedBy(certificate, requestheaderCa, now) &&
    (allowedNames.length === 0 ||
      subjectOf(certificate).names.some((name) => allowedNames.includes(name)))
  );
}

/** As Kubernetes' request-header authentication has it. Several projects, or one that cannot be read, are no project at all. */
function toldBy(
  headers: NodeJS.Dict<string[]>,
  projectKey: string,
): (Omit<Caller, "address"> & { readonly address?: string }) | undefined {
  const [user] = headers["x-remote-user"] ?? [];
  if (user === undefined || user === "") return undefined;
  const groups = headers["x-remote-group"] ?? [];
  const [uid] = headers["x-remote-uid"] ?? [];
  const extra = new Map<string, readonly string[]>();
  for (const [name, values = []] of Object.entries(headers)) {
    const key = name.startsWith(EXTRA) ? decoded(name.slice(EXTRA.length)) : undefined;
    if (key !== undefined) extra.set(key, [...(extra.get(key) ?? []), ...values]);
  }
  const projects = extra.get(projectKey) ?? [];
  // The API server puts the address that it saw behind those that others claim.
  const seen = headers["x-forwarded-for"]?.join(",").split(",").at(-1)?.trim();
  return {
    user,
    groups,
    forwarded: { ...(uid === undefined ? {} : { uid }), extra: Object.fromEntries(extra) },
    ...(CONTROLLERS.has(user)
      ? operator
      : projectKey === ""
        ? letThrough(groups)
        : rightsOf(groups, projects.length > 1 ? "" : projects[0])),
    ...(seen === undefined || seen === "" ? {} : { address: seen }),
  };
}

/** The API server's roles have decided what he may do; they do not know which pools are the operators' alone. */
const letThrough = (groups: readonly string[]): Rights =>
  rightsOf(groups).role === "operator" ? operator : { ...operator, takesAs: "" };

/** Undefined for what was never encoded so. */
const decoded = (key: string): string | undefined =>
  orUndefined(() => decodeURIComponent(key).toLowerCase());

/** By Node's older form, which has each value by itself: in the text a name may hold what looks like a group. */
function subjectOf(certificate: X509Certificate) {
  const { CN, O } = certificate.toLegacyObject().subject as Partial<
    Record<"CN" | "O", string | readonly string[]>
  >;
  return { names: [CN ?? []].flat(), groups: [O ?? []].flat() };
}

function forget(headers: NodeJS.Dict<unknown>): void {
  for (const name of Object.keys(headers)) if (TELLING.test(name)) delete headers[name];
}
