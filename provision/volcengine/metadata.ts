// Volcengine's metadata server: who this instance is, by the documented paths and by the older ones, and its role's keys.

import * as z from "zod/mini";
import { type Ip, parseIp } from "#core/address/address.ts";
import { parseJson } from "#core/parse-json.ts";
import type { NodeIdentity } from "#state/provisioning-journal.ts";
import { failure } from "#provision/errors.ts";
import { MetadataServer } from "#provision/metadata-server.ts";
import { plainRequest } from "#provision/plain-http.ts";
import type { Timing } from "#provision/retry.ts";
import type { Credentials } from "./keys.ts";

export const METADATA_ENDPOINT = "http://100.96.0.96";
const TOKEN_HEADER = "X-volc-ecs-metadata-token";
const TOKEN_SECONDS = "21600";
const MAX_TOKEN_BYTES = 4_096;
const MACS = "/latest/network/interfaces/macs";
const ROLES = "/volcstack/latest/iam/security_credentials";

export interface Metadata {
  /** This instance; `undefined` when nothing here answers as this cloud does. */
  identity(signal: AbortSignal): Promise<NodeIdentity | undefined>;
  /** Temporary credentials of the role that the instance has; `undefined`: it has none. */
  role(signal: AbortSignal, name?: string): Promise<Credentials | undefined>;
  /** The secondary addresses of the secondary interfaces. Empty where no metadata lists them. */
  addresses(signal: AbortSignal): Promise<readonly Ip[]>;
}

/** Documented names under /latest, older ones under /latest/meta-data. */
const paths = {
  instance: ["/latest/instance_id", "/latest/meta-data/instance-id"],
  zone: ["/latest/availability_zone", "/latest/meta-data/placement/availability-zone"],
  region: ["/latest/region_id"],
  vpc: ["/latest/vpc_id", "/latest/meta-data/vpc-id"],
  instanceType: ["/latest/instance_type_id", "/latest/meta-data/instance-type"],
} as const;

/** 100.96.0.0/11 is shared address space (RFC 6598): others may answer there, but not like this. */
const instanceId = /^i-[a-z0-9]{4,64}$/;
const shortName = /^([a-z0-9][a-z0-9._-]{0,63})?$/i;

const keys = z.object({
  AccessKeyId: z.string().check(z.minLength(1)),
  SecretAccessKey: z.string().check(z.minLength(1)),
  SessionToken: z.string().check(z.minLength(1)),
  ExpiredTime: z.string().check(z.refine((time) => !Number.isNaN(Date.parse(time)))),
});

export function openMetadata(base: string, timing: Timing, callDeadline = Infinity): Metadata {
  let token: Promise<string> | undefined;
  const server = new MetadataServer({
    cloud: "Volcengine",
    base,
    timing,
    callDeadline,
    async headers(signal) {
      token ??= tokenOf(base, signal);
      const held = await token.catch((thrown: unknown) => {
        token = undefined;
        throw thrown;
      });
      return held === "" ? {} : { [TOKEN_HEADER]: held };
    },
    refuse({ status }) {
      if (status === 401) token = undefined;
      return undefined;
    },
  });
  return {
    async identity(signal) {
      const instance = await server.detect(paths.instance, instanceId, signal);
      if (instance === undefined) return undefined;
      const [zoneName = "", region = "", vpc = "", instanceType = ""] = await Promise.all(
        [paths.zone, paths.region, paths.vpc, paths.instanceType].map((names) =>
          server.read(names, signal, shortName),
        ),
      );
      // The metadata may spell cn-beijing-a as cn-beijing_a.
      const zone = zoneName.replaceAll("_", "-");
      // Zones are named after their region: cn-beijing-a.
      return {
        instance,
        region: region || zone.replace(/-[a-z0-9]+$/, ""),
        zone,
        vpc,
        instanceType,
      };
    },
    role: (signal, name = "") => roleOf(server, name, signal),
    async addresses(signal) {
      if ((await server.detect(paths.instance, instanceId, signal)) === undefined) return [];
      const words = async (...items: readonly string[]): Promise<readonly string[]> =>
        (await server.read(items, signal))?.match(/[\w.:]+/g) ?? [];
      const [primary] = await words("/latest/mac");
      const ips: Ip[] = [];
      for (const mac of (await words(MACS)).filter((one) => one !== primary)) {
        const [own] = await words(`${MACS}/${mac}/primary_ip_address`);
        const all = await words(
          `${MACS}/${mac}/private_ipv4s`,
          `${MACS}/${mac}/private_ip_addresses`,
        );
        for (const ip of all.map(parseIp)) if (ip !== undefined && ip !== own) ips.push(ip);
      }
      return ips;
    },
  };
}

/** Version 2 of the metadata wants a token; where there is only version 1, plain requests do. */
async function tokenOf(base: string, signal: AbortSignal): Promise<string> {
  const headers = { [`${TOKEN_HEADER}-ttl-seconds`]: TOKEN_SECONDS };
  const options = { method: "PUT", headers, maxBytes: MAX_TOKEN_BYTES, signal } as const;
  const { status, text } = await plainRequest(`${base}/latest/api/token`, options);
  return status === 200 ? text.trim() : "";
}

async function roleOf(
  server: MetadataServer,
  wanted: string,
  signal: AbortSignal,
): Promise<Credentials | undefined> {
  const listed = wanted || (await server.read([`${ROLES}?type=user&format=json`], signal)) || "";
  // A JSON list, or one name per line.
  const { data = listed.split(/\s+/) } = z.array(z.string()).safeParse(parseJson(listed));
  const name = data.find((one) => /^[\w.@-]{1,128}$/.test(one));
  if (name === undefined) return undefined;
  const answer = await server.read([`${ROLES}/${encodeURIComponent(name)}`], signal);
  const found = keys.safeParse(parseJson(answer ?? "")).data;
  if (found === undefined)
    throw failure(
      "cloud-denied",
      `the metadata server has no credentials for role ${name}`,
      "check the instance's role in the console",
    );
  return {
    accessKeyId: found.AccessKeyId,
    secretKey: found.SecretAccessKey,
    sessionToken: found.SessionToken,
    expires: Date.parse(found.ExpiredTime),
    source: `the instance's role ${name}`,
  };
}
