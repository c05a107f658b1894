// The requests of the pools benchmark, for our server and for its peer.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Answer, PoolsClient } from "./pools-client.ts";

const API = "/apis/ipam.cocoonstack.io/v1alpha1";
const CLAIMS = `${API}/namespaces/default/ipclaims`;
/** The platform's project in a URL. */
export const PLATFORM = "-";

export interface Claim {
  readonly name: string;
  readonly pool: string;
  readonly prefixLength: number;
  readonly project?: string;
}

interface Target {
  readonly connect: () => Promise<PoolsClient>;
  readonly makePool: (name: string, spec: object) => Promise<unknown>;
  /** Throws if the claim is refused. */
  readonly claim: (client: PoolsClient, claim: Claim) => Promise<Answer & { block: string }>;
  readonly release: (client: PoolsClient, claim: Claim) => Promise<Answer>;
}

/** `folder` has the operator's token and the certificate authority. */
export async function serveTarget(url: string, folder: string): Promise<Target> {
  const token = readFileSync(join(folder, "operator.token"), "utf8").trim();
  const ca = readFileSync(join(folder, "ca.crt"));
  const connect = (): Promise<PoolsClient> => PoolsClient.connect(url, ca, token);
  const operator = await connect();
  return {
    connect,
    makePool: (name, spec) =>
      operator.ask("POST", `/projects/${PLATFORM}${API}/ippools`, { metadata: { name }, spec }),
    async claim(client, { name, pool, prefixLength, project = PLATFORM }) {
      const answer = await client.ask("POST", `/projects/${project}${CLAIMS}`, {
        metadata: { name },
        spec: { poolRef: { name: pool }, prefixLength },
      });
      const block = /"allocatedCIDR":"([^"]+)"/.exec(answer.text)?.[1];
      if (answer.status !== 201 || block === undefined) throw new Error(answer.text);
      return { ...answer, block };
    },
    release: (client, { name, project = PLATFORM }) =>
      client.ask("DELETE", `/projects/${project}${CLAIMS}/${name}`),
  };
}

/** As large as the two records that our server stores for a claim. */
const RECORDS = [
  { prefix: "/claims/", value: btoa("x".repeat(800)) },
  { prefix: "/allocs/", value: btoa("x".repeat(550)) },
];
const recordsOf = ({ name }: Claim): { key: string; value: string }[] =>
  RECORDS.map(({ prefix, value }) => ({ key: btoa(prefix + name), value }));

/** One transaction through etcd's JSON gateway creates both records. It chooses no block and checks no rights. */
export const etcdTarget = (url: string): Target => ({
  connect: () => PoolsClient.connectPlain(url),
  makePool: () => Promise.resolve(),
  async claim(client, claim) {
    const records = recordsOf(claim);
    const answer = await client.ask("POST", "/v3/kv/txn", {
      compare: records.map(({ key }) => ({ key, target: "CREATE", create_revision: 0 })),
      success: records.map((record) => ({ request_put: record })),
    });
    if (!/"succeeded":\s*true/.test(answer.text)) throw new Error(answer.text);
    return { ...answer, block: claim.name };
  },
  release: (client, claim) =>
    client.ask("POST", "/v3/kv/txn", {
      success: recordsOf(claim).map(({ key }) => ({ request_delete_range: { key } })),
    }),
});
