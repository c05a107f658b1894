// Google's own client judges both sides: it understands every answer of the fake, and says to the fake what we say.

import {
  InstancesClient,
  RegionOperationsClient,
  SubnetworksClient,
  ZoneOperationsClient,
} from "@google-cloud/compute";
import { OAuth2Client } from "google-auth-library";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ComputeApi } from "#provision/gke/api.ts";
import { type Caller, NODE_1, NODE_2, SUBNETWORK, ZONE, startCaller } from "./calls.ts";

/** Pages of a list are asked for when they are wanted. */
const ONE_BY_ONE = { autoPaginate: false };
const project = "demo-project";
const inZone = { project, zone: "us-central1-a" };
const inRegion = { project, region: "us-central1" };
const node = { ...inZone, name: "gke-demo-pool-1" };
const nodes = { ...inRegion, name: "nodes" };
const instance = { ...inZone, instance: node.name };
const subnetwork = { ...inRegion, subnetwork: nodes.name };
const { signal } = new AbortController();

let caller: Caller;
let google: Awaited<ReturnType<typeof googleClients>>;
let ours: ComputeApi;

beforeAll(async () => {
  caller = await startCaller();
  google = await googleClients(caller);
  ours = new ComputeApi({
    async call({ method, path, query = {}, body }) {
      const url = `${path}?${new URLSearchParams(query).toString()}`;
      return (await caller.call(url, { method, body })).body;
    },
  });
});
afterAll(() => caller[Symbol.asyncDispose]());

/** All talk to the fake on loopback, with a token that it gave out. */
async function googleClients(caller: Caller) {
  const token = await caller.metadata("/instance/service-accounts/default/token");
  const authClient = new OAuth2Client();
  authClient.setCredentials({ access_token: String(token.body["access_token"]) });
  const { hostname, port } = new URL(caller.url);
  const options = { apiEndpoint: hostname, port: Number(port), protocol: "http", authClient };
  return {
    instances: new InstancesClient(options),
    subnetworks: new SubnetworksClient(options),
    zoneOperations: new ZoneOperationsClient(options),
    regionOperations: new RegionOperationsClient(options),
  };
}

/** What the fake was told while `call` ran, whatever it answered. */
async function said(call: () => Promise<unknown>) {
  const before = caller.gce.log.calls.length;
  await Promise.allSettled([call()]);
  return caller.gce.log.calls.slice(before).map(({ action, params: { body, ...params } }) => ({
    action,
    params,
    // Where a POST has nothing to say, the client sends an empty JSON string.
    body: body === "" ? undefined : body,
  }));
}

const aliases = [
  { ipCidrRange: "10.4.1.0/24", subnetworkRangeName: "gke-demo-pods" },
  { ipCidrRange: "10.4.77.0/28", subnetworkRangeName: "gke-demo-pods" },
];
const secondaryIpRanges = [
  { rangeName: "gke-demo-pods", ipCidrRange: "10.4.0.0/14" },
  { rangeName: "gke-demo-services", ipCidrRange: "10.8.0.0/20" },
  { rangeName: "cocoon-pods", ipCidrRange: "172.20.0.0/16" },
];
const requestId = "6b1f9d0e-2f0a-4d53-9a62-0d7c34ad2f11";

describe("the client finds every field of an answer where the fake puts it", () => {
  test("an instance and a subnetwork", async () => {
    const [[seen], [network]] = await Promise.all([
      google.instances.get(instance),
      google.subnetworks.get(subnetwork),
    ]);
    expect(seen).toMatchObject((await caller.call(NODE_1)).body);
    expect(network).toMatchObject((await caller.call(SUBNETWORK)).body);
  });

  test("an operation, from its beginning to its end", async () => {
    const { fingerprint } = await caller.nic();
    const networkInterfaceResource = { fingerprint, aliasIpRanges: aliases };
    const change = { ...instance, networkInterface: "nic0", networkInterfaceResource };
    const [{ latestResponse: begun }] = await google.instances.updateNetworkInterface(change);
    const { name } = begun as { name: string };
    const operation = { ...inZone, operation: name };
    await expect
      .poll(async () => (await google.zoneOperations.wait(operation))[0].status)
      .toBe("DONE");
    const [ended] = await google.zoneOperations.get(operation);
    expect(ended).toMatchObject((await caller.call(`${ZONE}/operations/${name}`)).body);
    expect((await caller.nic()).aliasIpRanges).toEqual(aliases);
  });

  test("an operation that failed", async () => {
    const [code, message] = ["IP_IN_USE_BY_ANOTHER_RESOURCE", "IP '10.4.9.0/28' is in use."];
    caller.gce.change({ kind: "fail-next-operation", code, message });
    const { body } = await caller.finish(await caller.setAliases(NODE_1, []));
    const [ended] = await google.zoneOperations.get({ ...inZone, operation: String(body["name"]) });
    expect(ended).toMatchObject(body);
    expect(ended.error?.errors).toMatchObject([{ code, message }]);
  });

  test("the instances of a project, page by page", async () => {
    const found: unknown[] = [];
    const pages = google.instances.aggregatedListAsync({ project, maxResults: 1 }, ONE_BY_ONE);
    for await (const [, { instances }] of pages) found.push(...(instances ?? []));
    expect(found).toMatchObject([
      (await caller.call(NODE_1)).body,
      (await caller.call(NODE_2)).body,
    ]);
  });

  test.each([
    ["an instance that is not there", { instance: "nope" }, 404, "was not found"],
    ["a zone that is not there", { zone: "mars-1" }, 400, "Invalid value"],
  ])("a refusal: %s", async (_what, other, httpStatusCode, words) => {
    await expect(google.instances.get({ ...instance, ...other })).rejects.toMatchObject({
      httpStatusCode,
      message: expect.stringContaining(words),
    });
  });

  test("a refusal: an old fingerprint", async () => {
    const networkInterfaceResource = { fingerprint: "b2xkIG9uZQ==", aliasIpRanges: aliases };
    const change = { ...instance, networkInterface: "nic0", networkInterfaceResource };
    await expect(google.instances.updateNetworkInterface(change)).rejects.toMatchObject({
      httpStatusCode: 412,
      message: expect.stringContaining("fingerprint"),
    });
  });
});

describe("we ask as the client asks", () => {
  const change = { fingerprint: "b2xkIG9uZQ==", requestId };
  const operation = "operation-1";
  const filter = `clientOperationId = "${requestId}"`;
  const calls: readonly (readonly [
    name: string,
    ours: () => Promise<unknown>,
    google: () => Promise<unknown>,
  ])[] = [
    ["instances.get", () => ours.instance(node, signal), () => google.instances.get(instance)],
    [
      "instances.aggregatedList",
      () => ours.instances(project, "page-2", signal),
      () =>
        google.instances
          .aggregatedListAsync({ project, maxResults: 200, pageToken: "page-2" }, ONE_BY_ONE)
          [Symbol.asyncIterator]()
          .next(),
    ],
    [
      "subnetworks.get",
      () => ours.subnetwork(nodes, signal),
      () => google.subnetworks.get(subnetwork),
    ],
    [
      "instances.updateNetworkInterface",
      () => ours.updateAliases(node, "nic0", aliases, change, signal),
      () =>
        google.instances.updateNetworkInterface({
          ...instance,
          networkInterface: "nic0",
          requestId,
          networkInterfaceResource: { fingerprint: change.fingerprint, aliasIpRanges: aliases },
        }),
    ],
    [
      "subnetworks.patch",
      () => ours.updateRanges(nodes, secondaryIpRanges, change, signal),
      () =>
        google.subnetworks.patch({
          ...subnetwork,
          requestId,
          subnetworkResource: { fingerprint: change.fingerprint, secondaryIpRanges },
        }),
    ],
    [
      "zoneOperations.wait",
      () => ours.waitOperation(inZone, operation, signal),
      () => google.zoneOperations.wait({ ...inZone, operation }),
    ],
    [
      "regionOperations.wait",
      () => ours.waitOperation(inRegion, operation, signal),
      () => google.regionOperations.wait({ ...inRegion, operation }),
    ],
    [
      "zoneOperations.list",
      () => ours.operationOf(inZone, requestId, signal),
      () => google.zoneOperations.list({ ...inZone, filter }, ONE_BY_ONE),
    ],
    [
      "regionOperations.list",
      () => ours.operationOf(inRegion, requestId, signal),
      () => google.regionOperations.list({ ...inRegion, filter }, ONE_BY_ONE),
    ],
  ];

  test.each(calls)("%s", async (name, byUs, byGoogle) => {
    const asked = await said(byUs);
    expect(asked).toMatchObject([{ action: name }]);
    // The client's dated API version has neither of these parameters in its request type.
    const added =
      name === "instances.aggregatedList"
        ? { fields: expect.any(String), returnPartialSuccess: "true" }
        : {};
    expect(asked).toEqual(
      (await said(byGoogle)).map((one) => ({ ...one, params: { ...one.params, ...added } })),
    );
  });
});
