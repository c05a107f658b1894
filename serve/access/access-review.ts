// Asks Kubernetes whether a user may create an object. For a server-side apply, the API server checks only the verb `patch`
// before it forwards the request: it cannot know that the object is new.

import { join } from "node:path";
import * as z from "zod/mini";
import { BrokerError, asError } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import { readAnswer, sendRequest } from "#io/http.ts";
import { readBounded } from "#state/read-bounded.ts";
import type { Caller } from "./caller.ts";
import { MAX_PEM_BYTES } from "./limits.ts";

const REVIEWS = "/apis/authorization.k8s.io/v1/subjectaccessreviews";
const TIMEOUT = 10 * SECOND;
const MAX_ANSWER = 1_048_576;
const answerSchema = z.object({ status: z.object({ allowed: z.boolean() }) });

type Target = Readonly<Record<"group" | "version" | "resource" | "namespace" | "name", string>>;

/** Resolves with the reason for a denial, or undefined. Throws `not-ready` if Kubernetes gives no decision. */
export type MayCreate = (caller: Caller, target: Target) => Promise<string | undefined>;

export interface KubernetesApi {
  readonly url: string;
  /** A service account's folder, with `token` and `ca.crt`. */
  readonly credentials: string;
  readonly trouble: (error: BrokerError) => void;
}

export function createAccessReview(api: KubernetesApi | undefined): MayCreate {
  return async ({ user, groups, forwarded }, target) => {
    // Kubernetes allows this group everything.
    if (forwarded === undefined || groups.includes("system:masters")) return undefined;
    const what = `create ${target.resource} ${JSON.stringify(target.name)}`;
    if (api === undefined)
      return `cannot check whether ${user} may ${what}: use kubectl create, or apply deploy/kubernetes of this release, which sets --kubernetes-api`;
    const spec = { user, groups, ...forwarded, resourceAttributes: { ...target, verb: "create" } };
    try {
      return (await isAllowed(api, spec))
        ? undefined
        : `user ${user} may patch, but may not ${what}`;
    } catch (cause) {
      const error = new BrokerError(
        "not-ready",
        `the access review at ${api.url} failed: ${asError(cause).message}`,
        {
          hint: "check --kubernetes-api, and that the server's service account may create subjectaccessreviews",
          cause,
        },
      );
      api.trouble(error);
      throw error;
    }
  };
}

async function isAllowed({ url, credentials }: KubernetesApi, spec: object): Promise<boolean> {
  // Read each time: the kubelet rotates the token.
  const [token, ca] = await Promise.all(
    ["token", "ca.crt"].map((name) => readBounded(join(credentials, name), MAX_PEM_BYTES)),
  );
  if (token === undefined || ca === undefined)
    throw new Error(`${credentials} must contain token and ca.crt`);
  const response = await sendRequest(url.replace(/\/$/, "") + REVIEWS, {
    method: "POST",
    ca,
    headers: { Authorization: `Bearer ${token.trim()}`, "Content-Type": "application/json" },
    signal: AbortSignal.timeout(TIMEOUT),
    body: JSON.stringify({
      apiVersion: "authorization.k8s.io/v1",
      kind: "SubjectAccessReview",
      spec,
    }),
  });
  const text = await readAnswer(response, MAX_ANSWER, () => new Error("the answer is too long"));
  if (response.statusCode !== 200 && response.statusCode !== 201)
    throw new Error(`HTTP status ${response.statusCode}`);
  return z.parse(answerSchema, JSON.parse(text)).status.allowed;
}
