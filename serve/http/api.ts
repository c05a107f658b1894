// The Kubernetes-shaped API: from a request of somebody known to its answer.

import type { IncomingMessage, ServerResponse } from "node:http";
import { type MayCreate, createAccessReview } from "#serve/access/access-review.ts";
import type { Caller } from "#serve/access/caller.ts";
import type { Objects } from "#serve/objects.ts";
import { wantedForm } from "./accept.ts";
import { verbOf } from "./asked.ts";
import type { Call, Server } from "./call.ts";
import { patch, replace } from "./change.ts";
import { create } from "./create.ts";
import {
  aggregated,
  coreResources,
  coreVersions,
  groupList,
  oneGroup,
  resourceList,
  versionInfo,
} from "./discovery.ts";
import { createObjectTexts } from "./object-text.ts";
import { openApiDocument, openApiIndex } from "./openapi.ts";
import { getMany, getOne } from "./read.ts";
import { removeMany, removeOne } from "./remove.ts";
import { sendJson, sendStatus, sendText } from "./reply.ts";
import { type Route, readTarget } from "./route.ts";
import { scopeOf } from "./scope.ts";
import { StatusError, forbidden, statusOfThrown } from "./status.ts";
import { watch } from "./watch.ts";

/** Resolves when the request is answered; nothing is thrown. */
export type Api = (
  caller: Caller,
  request: IncomingMessage,
  response: ServerResponse,
) => Promise<void>;

export interface ApiOptions {
  readonly objects: Objects;
  /** Aborted when the server closes: watches end then. */
  readonly signal: AbortSignal;
  /** Milliseconds since 1970. */
  readonly now?: () => number;
  readonly mayCreate?: MayCreate;
  /** Compares the books with what was given out. */
  readonly check?: () => Promise<readonly object[]>;
  /** Hears of what no client can be told. */
  readonly onError?: (thrown: unknown) => void;
}

export function createApi({ check, onError, now = Date.now, ...options }: ApiOptions): Api {
  const server: Server = {
    mayCreate: createAccessReview(undefined),
    ...options,
    now,
    texts: createObjectTexts(options.objects),
  };
  return async (caller, request, response) => {
    try {
      const { project, route, query } = readTarget(request.url ?? "");
      const scope = scopeOf(caller, project);
      if (route.page === "objects") {
        const form = wantedForm(request);
        await answer({ ...server, ...route.place, scope, query, form, request, response });
      } else if (route.page === "check") {
        if (caller.role !== "operator") throw forbidden("only operators may run the pools check");
        sendJson(response, 200, { findings: (await check?.()) ?? [] });
      } else {
        describe(route, request, response);
      }
    } catch (thrown) {
      const status = statusOfThrown(thrown, caller.project);
      if (status.code === 500) onError?.(thrown);
      sendStatus(response, status);
    }
  };
}

async function answer(call: Call): Promise<void> {
  const { name, resource, request } = call;
  const verb = verbOf(request.method, call, call.query);
  if (verb === undefined || !resource.verbs.includes(verb))
    throw new StatusError(
      405,
      "MethodNotAllowed",
      call.subresource === undefined
        ? `${request.method ?? ""} is not for ${resource.plural}; allowed are ${resource.verbs.join(", ")}`
        : `the status of ${resource.plural} is read-only: only the server writes it`,
    );
  switch (verb) {
    case "get":
      return getOne(call, name ?? "");
    case "list":
      return getMany(call);
    case "watch":
      return watch(call);
    case "create":
      return create(call);
    case "update":
      return replace(call, name ?? "");
    case "patch":
      return patch(call, name ?? "");
    case "delete":
      return removeOne(call, name ?? "");
    case "deletecollection":
      return removeMany(call);
    default:
      return verb satisfies never;
  }
}

/**
 * kubectl reads this form when it is given a List, and checks by it what it knows of; it knows of nothing then, and we check.
 * An empty document is no bytes at all in protobuf, which is what it asks for.
 */
function sendOldOpenApi(request: IncomingMessage, response: ServerResponse): void {
  if (!(request.headers.accept ?? "").includes("protobuf"))
    return sendJson(response, 200, { swagger: "2.0", info: versionInfo, paths: {} });
  response.setHeader("Content-Type", "application/com.github.proto-openapi.spec.v2.v1.0+protobuf");
  sendText(response, 200, "");
}

/** What is the same for everybody, and has nothing to do with any object. */
function describe(
  route: Exclude<Route, { readonly page: "objects" | "check" }>,
  request: IncomingMessage,
  response: ServerResponse,
): void {
  if (request.method !== "GET")
    throw new StatusError(405, "MethodNotAllowed", "only GET is allowed here");
  switch (route.page) {
    case "version":
      return sendJson(response, 200, versionInfo);
    case "core":
    case "groups": {
      const isCore = route.page === "core";
      const form = wantedForm(request);
      if (form.kind !== "discovery")
        return sendJson(response, 200, isCore ? coreVersions : groupList);
      response.setHeader("Content-Type", form.type);
      return sendJson(response, 200, aggregated(isCore));
    }
    case "core-resources":
      return sendJson(response, 200, coreResources);
    case "group":
      return sendJson(response, 200, oneGroup(route.group));
    case "resources":
      return sendJson(response, 200, resourceList(route.group));
    case "openapi":
      return sendJson(response, 200, openApiIndex());
    case "openapi-v2":
      return sendOldOpenApi(request, response);
    case "schema":
      return sendText(response, 200, openApiDocument(route.group));
    default:
      return route satisfies never;
  }
}
