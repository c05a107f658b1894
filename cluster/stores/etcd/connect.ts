// A connection to one member, with the certificates and the password that the store's address names.

import { type ChannelCredentials, Client, type ClientOptions, credentials } from "@grpc/grpc-js";
import { BrokerError, asError } from "#core/errors.ts";
import { MAX_KEY, MAX_PAGE, MAX_VALUE } from "#cluster/store.ts";
import { decodeText } from "#state/decode-text.ts";
import { readBytes } from "#state/read-bounded.ts";
import type { EtcdAddress } from "./address.ts";

const MAX_SECRET = 65_536;
/** Numbers and lengths that stand around a key and its value. */
const MAX_FRAME = 128;

const CLIENT_OPTIONS: ClientOptions = {
  // A page of the largest entries.
  "grpc.max_receive_message_length": MAX_PAGE * (MAX_KEY + MAX_VALUE + MAX_FRAME),
  // Calls, renewals and watches find a dead connection sooner by their own limits. A ping costs etcd about as much as a renewal.
  "grpc.keepalive_time_ms": 300_000,
  "grpc.keepalive_timeout_ms": 20_000,
  // Trying again is ours: only we know what may be asked twice.
  "grpc.enable_retries": 0,
  "grpc.enable_http_proxy": 0,
  "grpc.service_config_disable_resolution": 1,
  "grpc.use_local_subchannel_pool": 1,
};

/** With the certificates as they are now: they may have been renewed. */
export const connect = async (address: EtcdAddress, member: string): Promise<Client> =>
  new Client(`dns:///${member}`, await credentialsOf(address), CLIENT_OPTIONS);

/** Throws `invalid-config` for a file that cannot be read. */
export async function credentialsOf({ tls }: EtcdAddress): Promise<ChannelCredentials> {
  if (tls === undefined) return credentials.createInsecure();
  const [ca, key, cert] = await Promise.all([tls.ca, tls.key, tls.cert].map(secretOf));
  return credentials.createSsl(ca ?? null, key ?? null, cert ?? null);
}

/** Throws `invalid-config` for a file or a variable that is not there. */
export async function passwordOf({ login }: EtcdAddress): Promise<string> {
  if (login === undefined) return "";
  if ("passwordFile" in login) {
    const text = await secretOf(login.passwordFile);
    return text === undefined ? "" : text.toString().replace(/\n$/, "");
  }
  const password = process.env[login.passwordVariable];
  if (password === undefined) throw unreadable(`$${login.passwordVariable}`, "it is not set");
  return password;
}

export async function secretOf(path: string | undefined): Promise<Buffer | undefined> {
  if (path === undefined) return undefined;
  try {
    const found = await readBytes(path, MAX_SECRET);
    if (found !== undefined) return Buffer.from(decodeText(found));
  } catch (thrown) {
    throw unreadable(path, asError(thrown).message);
  }
  throw unreadable(path, "there is no such file");
}

const unreadable = (path: string, why: string): BrokerError =>
  new BrokerError("invalid-config", `cannot read ${path} for the central store: ${why}`);
