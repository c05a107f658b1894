// Who calls Compute Engine: a credentials file where one is named or kept by gcloud, else the machine's own service account.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { type AuthClient, GoogleAuth, OAuth2Client } from "google-auth-library";
import { type Environment, findCredentials } from "#provision/credentials.ts";
import { failure, reasonOf } from "#provision/errors.ts";
import { readBounded } from "#state/read-bounded.ts";
import type { Metadata } from "./metadata.ts";

/** One of these is enough to change something. */
export const changingScopes = [
  "https://www.googleapis.com/auth/compute",
  "https://www.googleapis.com/auth/cloud-platform",
];
const WELL_KNOWN = "application_default_credentials.json";
const MAX_BYTES = 1_024 * 1_024;

export interface Credentials {
  readonly client: AuthClient;
  /** `metadata`: the scopes that the machine was given bound what it may do. */
  readonly kind: "file" | "metadata";
}

/** Looks for a file where Google's libraries do. */
export const findGkeCredentials = (
  environment: Environment,
  metadata: Metadata,
  signal: AbortSignal,
): Promise<Credentials> => {
  const named = environment["GOOGLE_APPLICATION_CREDENTIALS"] ?? "";
  return findCredentials({
    cloud: "Google",
    environment: () => (named === "" ? undefined : ofFile(named, environment)),
    file: async () => {
      const { CLOUDSDK_CONFIG, HOME = "/" } = environment;
      const known = join(CLOUDSDK_CONFIG ?? join(HOME, ".config/gcloud"), WELL_KNOWN);
      return existsSync(known) ? ofFile(known, environment) : undefined;
    },
    machine: async () => ({ kind: "metadata", client: ofMachine(metadata, signal) }),
    hint: "set GOOGLE_APPLICATION_CREDENTIALS",
  });
};

async function ofFile(file: string, environment: Environment): Promise<Credentials> {
  try {
    const text = await readBounded(file, MAX_BYTES);
    if (text === undefined) throw new Error("there is no such file");
    const auth = new GoogleAuth({ scopes: changingScopes });
    // The library's own reader accepts only UTF-8 without a byte order mark.
    auth.jsonContent = JSON.parse(text) || {};
    const client = await auth.getClient();
    const quotaProject = environment["GOOGLE_CLOUD_QUOTA_PROJECT"];
    if (quotaProject) client.quotaProjectId = quotaProject;
    return { kind: "file", client };
  } catch (thrown) {
    // What a parser says of a file may quote a key.
    const reason = thrown instanceof SyntaxError ? "it is not JSON" : reasonOf(thrown);
    throw failure(
      "cloud-denied",
      `cannot use the credentials in ${file}: ${reason}`,
      "correct or remove the file; without one the node's service account is used",
    );
  }
}

/** The library keeps the token until shortly before it ends; a token is asked for with our deadlines, not with its own. */
function ofMachine(metadata: Metadata, signal: AbortSignal): OAuth2Client {
  const client = new OAuth2Client();
  let asked: Promise<{ access_token: string; expiry_date: number }> | undefined;
  const ask = async () => {
    const { value, expires } = await metadata.token(signal);
    return { access_token: value, expiry_date: expires };
  };
  // Calls that go out together share one token.
  client.refreshHandler = () =>
    (asked ??= ask().finally(() => {
      asked = undefined;
    }));
  return client;
}
