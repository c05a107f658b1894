// The calls to Compute Engine that provisioning makes, typed; nothing else goes over its wire.

import type * as z from "zod/mini";
import { isFault } from "#provision/fault.ts";
import {
  type Alias,
  type Instance,
  type InstanceList,
  type Operation,
  type SecondaryRange,
  type Subnetwork,
  type SubnetworkReference,
  answers,
  parseAnswer,
} from "./resources.ts";
import type { ApiRequest, Transport } from "./transport.ts";

export interface InstanceReference {
  readonly project: string;
  readonly zone: string;
  readonly name: string;
}

/** Where an operation is kept. */
export type OperationScope =
  | { readonly project: string; readonly zone: string }
  | { readonly project: string; readonly region: string };

/** Instances on a page when the owner of a range is looked for. */
const PAGE = "200";
/** Without this selection each instance comes with up to 512 KB of metadata. */
const LISTED_FIELDS =
  "nextPageToken,items/*/instances(id,name,zone,networkInterfaces/aliasIpRanges)";

/** Repeated requests to change something carry the same ID: the cloud makes the change once. */
export interface Change {
  readonly fingerprint: string;
  readonly requestId: string;
}

export class ComputeApi {
  readonly #transport: Pick<Transport, "call">;

  constructor(transport: Pick<Transport, "call">) {
    this.#transport = transport;
  }

  instance(reference: InstanceReference, signal: AbortSignal): Promise<Instance> {
    return this.#get("instances.get", instancePath(reference), {}, answers.instance, signal);
  }

  subnetwork(reference: SubnetworkReference, signal: AbortSignal): Promise<Subnetwork> {
    return this.#get("subnetworks.get", subnetworkPath(reference), {}, answers.subnetwork, signal);
  }

  /** The whole list is replaced; an empty one is sent as such, since an absent one changes nothing. */
  updateAliases(
    reference: InstanceReference,
    networkInterface: string,
    aliasIpRanges: readonly Alias[],
    { fingerprint, requestId }: Change,
    signal: AbortSignal,
  ): Promise<Operation> {
    return this.#begin(
      "instances.updateNetworkInterface",
      `${instancePath(reference)}/updateNetworkInterface`,
      { query: { networkInterface, requestId }, body: { fingerprint, aliasIpRanges } },
      signal,
    );
  }

  /** The whole list is replaced. */
  updateRanges(
    reference: SubnetworkReference,
    secondaryIpRanges: readonly SecondaryRange[],
    { fingerprint, requestId }: Change,
    signal: AbortSignal,
  ): Promise<Operation> {
    const said = { query: { requestId }, body: { fingerprint, secondaryIpRanges } };
    return this.#begin("subnetworks.patch", subnetworkPath(reference), said, signal);
  }

  /** Answers when the operation has ended, or earlier (the cloud waits at most two minutes). */
  waitOperation(scope: OperationScope, name: string, signal: AbortSignal): Promise<Operation> {
    const place = operationsPath(scope) + path`/${name}/wait`;
    const request = { name: `${collection(scope)}.wait`, method: "POST", path: place } as const;
    return this.#call(request, answers.operation, signal);
  }

  /** The operation that a request ID began. */
  async operationOf(
    scope: OperationScope,
    requestId: string,
    signal: AbortSignal,
  ): Promise<Operation | undefined> {
    const filter = `clientOperationId = "${requestId}"`;
    const items = await this.operations(scope, { filter }, signal).catch((thrown: unknown) => {
      // That filter is undocumented. An operation that still runs is among the newest.
      if (!isFault(thrown, "refused")) throw thrown;
      return this.operations(scope, { orderBy: "creationTimestamp desc" }, signal);
    });
    return items.find(({ clientOperationId }) => clientOperationId === requestId);
  }

  /** The first page. */
  async operations(
    scope: OperationScope,
    query: Readonly<Record<string, string>>,
    signal: AbortSignal,
  ): Promise<readonly Operation[]> {
    const [name, place] = [`${collection(scope)}.list`, operationsPath(scope)];
    return (await this.#get(name, place, query, answers.operationList, signal)).items;
  }

  /** One page of all instances of a project. */
  instances(
    project: string,
    pageToken: string | undefined,
    signal: AbortSignal,
  ): Promise<InstanceList> {
    const query = {
      maxResults: PAGE,
      fields: LISTED_FIELDS,
      returnPartialSuccess: "true",
      ...(pageToken === undefined ? {} : { pageToken }),
    };
    const place = path`projects/${project}/aggregated/instances`;
    return this.#get("instances.aggregatedList", place, query, answers.instanceList, signal);
  }

  #get<Schema extends z.ZodMiniType>(
    name: string,
    place: string,
    query: Readonly<Record<string, string>>,
    schema: Schema,
    signal: AbortSignal,
  ): Promise<z.output<Schema>> {
    return this.#call({ name, method: "GET", path: place, query }, schema, signal);
  }

  /** Every change is an operation. */
  #begin(
    name: string,
    place: string,
    said: Pick<ApiRequest, "query" | "body">,
    signal: AbortSignal,
  ): Promise<Operation> {
    const request = { name, method: "PATCH", path: place, ...said } as const;
    return this.#call(request, answers.operation, signal);
  }

  async #call<Schema extends z.ZodMiniType>(
    request: ApiRequest,
    schema: Schema,
    signal: AbortSignal,
  ): Promise<z.output<Schema>> {
    return parseAnswer(request.name, schema, await this.#transport.call(request, signal));
  }
}

/** A path below the API's version; names in it are escaped. */
const path = (parts: TemplateStringsArray, ...names: readonly string[]): string =>
  String.raw({ raw: parts }, ...names.map(encodeURIComponent));

const instancePath = ({ project, zone, name }: InstanceReference): string =>
  path`projects/${project}/zones/${zone}/instances/${name}`;

const subnetworkPath = ({ project, region, name }: SubnetworkReference): string =>
  path`projects/${project}/regions/${region}/subnetworks/${name}`;

const collection = (scope: OperationScope): string =>
  "zone" in scope ? "zoneOperations" : "regionOperations";

const operationsPath = (scope: OperationScope): string =>
  "zone" in scope
    ? path`projects/${scope.project}/zones/${scope.zone}/operations`
    : path`projects/${scope.project}/regions/${scope.region}/operations`;
