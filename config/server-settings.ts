// Settings of the server of pools and claims, and of the commands that ask it.

import * as z from "zod/mini";
import {
  ipAddress,
  listOf,
  listenAddress,
  path,
  plainName,
  projectName,
  serverCommands,
  serverPlace,
  setting,
} from "./value-kinds.ts";

const serve = ["serve"] as const;
/** What a request's extra header is called behind `X-Remote-Extra-`, once it is decoded (RFC 9110, token, and the slash). */
const headerKey = z
  .string()
  .check(
    z.refine((text) => /^[a-z0-9!#$&'*+.^_`|~/-]{0,253}$/.test(text), "is not a lower-case key"),
  );

export const serverSettings = {
  server: setting("text", "server", z._default(serverPlace, "/run/cocoon-net/serve.sock"), {
    placeholder: "url",
    meaning: "The server of pools and claims: https://host:port, or its socket on this machine.",
    usedBy: [...serverCommands, "kubeconfig"],
  }),
  tokenFile: setting("text", "token-file", z.optional(path), {
    placeholder: "path",
    fallback: "none: the socket needs no token",
    meaning: "File with your bearer token.",
    usedBy: [...serverCommands, "kubeconfig"],
  }),
  ca: setting("text", "ca", z.optional(path), {
    placeholder: "path",
    fallback: "the public CAs",
    meaning: "The only CA or server certificate to trust (PEM).",
    usedBy: [...serverCommands, "kubeconfig"],
  }),
  project: setting("text", "project", z.optional(projectName), {
    placeholder: "name",
    fallback: "the token's project; operators see all",
    meaning: "The project to work in; - is the platform.",
    usedBy: [...serverCommands, "kubeconfig"],
  }),
  listen: setting("text", "listen", z._default(listenAddress, "127.0.0.1:7443"), {
    placeholder: "address",
    meaning: "TLS address of the pools server; empty disables it.",
    usedBy: ["serve", "kubeconfig"],
  }),
  serveSocket: setting("text", "serve-socket", z._default(path, "/run/cocoon-net/serve.sock"), {
    placeholder: "path",
    meaning: "Unix socket of the pools server (mode 0600). Its users are operators.",
    usedBy: serve,
  }),
  tlsCert: setting("text", "tls-cert", z.optional(path), {
    placeholder: "path",
    fallback: "generated and renewed automatically",
    meaning: "The server's certificate with its chain (PEM); read again when it changes.",
    usedBy: serve,
  }),
  tlsKey: setting("text", "tls-key", z.optional(path), {
    placeholder: "path",
    fallback: "generated",
    meaning: "The key of --tls-cert (PEM).",
    usedBy: serve,
  }),
  tlsNames: setting("list", "tls-names", z._default(listOf(z.union([ipAddress, plainName])), []), {
    placeholder: "name,...",
    fallback: "localhost, the host's name, and the address of --listen",
    meaning: "Additional names and addresses for the generated certificate.",
    usedBy: serve,
  }),
  tokens: setting("text", "tokens", z.optional(path), {
    placeholder: "path",
    fallback: "serve/tokens in the state folder",
    meaning:
      "File of bearer tokens: hash, user, role and project on each line (docs/pools-teams.md).",
    usedBy: serve,
  }),
  clientCa: setting("text", "client-ca", z.optional(path), {
    placeholder: "path",
    fallback: "none",
    meaning: "CAs (PEM) for client certificates. CN is the user, O the groups.",
    usedBy: serve,
  }),
  requestheaderCa: setting("text", "requestheader-ca", z.optional(path), {
    placeholder: "path",
    fallback: "none: X-Remote-* headers are ignored",
    meaning: "CAs (PEM) of a Kubernetes API server that forwards requests.",
    usedBy: serve,
  }),
  requestheaderAllowedNames: setting(
    "list",
    "requestheader-allowed-names",
    z._default(listOf(plainName), ["front-proxy-client"]),
    {
      placeholder: "name,...",
      meaning: "Common names accepted in that API server's certificate; an empty list accepts any.",
      usedBy: serve,
    },
  ),
  requestheaderProjectKey: setting(
    "text",
    "requestheader-project-key",
    z._default(headerKey, "cocoonstack.io/project"),
    {
      placeholder: "key",
      meaning:
        "The X-Remote-Extra-… key that names a user's project. If empty, only Kubernetes RBAC decides.",
      usedBy: serve,
    },
  ),
  kubernetesApi: setting(
    "text",
    "kubernetes-api",
    z.optional(z.url({ protocol: /^https$/, error: "is not an https:// URL" })),
    {
      placeholder: "url",
      fallback: "none: only system:masters may",
      meaning:
        "The Kubernetes API server to ask whether a forwarded server-side apply may create an object.",
      usedBy: serve,
    },
  ),
  kubernetesCredentials: setting(
    "text",
    "kubernetes-credentials",
    z._default(path, "/var/run/secrets/kubernetes.io/serviceaccount"),
    {
      placeholder: "path",
      meaning: "Folder with the token and ca.crt for --kubernetes-api.",
      usedBy: serve,
    },
  ),
} as const;
