// What a member's /metrics page says. It stands in where Status lacks the quota, or is answered only to root.

import { type Millis, SECOND } from "#core/time.ts";
import { sendRequest } from "#io/http.ts";
import type { EtcdAddress } from "./address.ts";
import { secretOf } from "./connect.ts";

const LIMIT: Millis = 2 * SECOND;
const MAX_METRICS = 4 * 2 ** 20;

/** What the page lacks is undefined. */
export interface EtcdMetrics {
  /** Both in bytes. */
  readonly size: number | undefined;
  readonly quota: number | undefined;
  readonly version: string | undefined;
  readonly hasLeader: boolean | undefined;
}

export async function readMetrics({ tls }: EtcdAddress, member: string): Promise<EtcdMetrics> {
  const options = { agent: false, signal: AbortSignal.timeout(LIMIT) };
  const [ca, key, cert] = await Promise.all([tls?.ca, tls?.key, tls?.cert].map(secretOf));
  const url = `${tls === undefined ? "http" : "https"}://${member}/metrics`;
  const response = await sendRequest(url, { ...options, ca, key, cert });
  let text = "";
  for await (const chunk of response) {
    text += String(chunk);
    if (text.length > MAX_METRICS) break;
  }
  const valueOf = (name: string): number | undefined => {
    const value = Number(new RegExp(`^${name} (\\S+)\\n`, "m").exec(text)?.[1]);
    return Number.isNaN(value) ? undefined : value;
  };
  const leaders = valueOf("etcd_server_has_leader");
  return {
    size: valueOf("etcd_mvcc_db_total_size_in_bytes"),
    quota: valueOf("etcd_server_quota_backend_bytes"),
    version: /^etcd_server_version\{server_version="([\w.-]+)"\} 1$/m.exec(text)?.[1],
    hasLeader: leaders === undefined ? undefined : leaders > 0,
  };
}
