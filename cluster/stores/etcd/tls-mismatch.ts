// Names the cause when a client without TLS talks to an etcd with TLS. The server only drops such a connection.

import { once } from "node:events";
import { connect } from "node:tls";
import { BrokerError } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import type { EtcdAddress } from "./address.ts";

const LIMIT: Millis = SECOND;
/** Errors that only a TLS server can cause. */
const FROM_TLS_SERVER = /CERT|SIGNATURE|ALERT/;

/** Undefined unless the address has no TLS and the member answers a TLS handshake. No data is sent. */
export async function tlsMismatch(
  { tls }: EtcdAddress,
  member: string,
): Promise<BrokerError | undefined> {
  if (tls !== undefined) return undefined;
  const [, host = "", port = ""] = /^\[?(.*?)\]?:(\d+)$/.exec(member) ?? [];
  const socket = connect({ host, port: Number(port) }).on("error", () => undefined);
  try {
    await once(socket, "secureConnect", { signal: AbortSignal.timeout(LIMIT) });
  } catch (thrown) {
    const code = thrown instanceof Error && "code" in thrown ? String(thrown.code) : "";
    if (!FROM_TLS_SERVER.test(code)) return undefined;
  } finally {
    socket.destroy();
  }
  return new BrokerError(
    "store-unavailable",
    `etcd at ${member} expects TLS, but --store has no ca=`,
    {
      hint: "add ?ca=/path/to/ca.crt to --store, and cert= and key= if etcd requires client certificates",
    },
  );
}
