// What `cocoon-net store check` can learn from an etcd's members themselves.

import { BrokerError, asError } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { type Finding, findingOf, ok } from "#core/problems/finding.ts";
import { judgeUsage } from "#cluster/store-usage.ts";
import type { EtcdAddress } from "./address.ts";
import { call } from "./call.ts";
import { connect, passwordOf } from "./connect.ts";
import { isDenied } from "./failure.ts";
import { createLogin } from "./login.ts";
import { readMetrics } from "./metrics.ts";
import { usageByMetrics, usageReader } from "./usage.ts";
import type { Response } from "./wire.ts";

const LIMIT: Millis = 5 * SECOND;
/** The first releases of each line that keep their members alike: etcd's advisories on data inconsistency. */
const SOUND_PATCH: Readonly<Record<string, number>> = { "3.4": 22, "3.5": 6 };
const OLDEST_MINOR = 4;

type Status = Response<"Status">;

/** Throws when no member answers. */
export async function inspectEtcdStore(address: EtcdAddress): Promise<readonly Finding[]> {
  const token = await tokenFor(address);
  const asked = await Promise.allSettled(
    address.members.map((member) => ask(address, member, token)),
  );
  const failed = asked.map((one) => one.status === "rejected" && !isDenied(one.reason));
  const silent = address.members.filter((_, index) => failed[index]);
  const answers = asked.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
  if (answers.length === 0 && failed.includes(false)) return inspectByMetrics(address, silent);
  if (answers.length === 0) {
    const why = asked.flatMap((one) => (one.status === "rejected" ? asError(one.reason) : []));
    throw new BrokerError("store-unavailable", `etcd does not answer: ${why[0]?.message}`);
  }
  const fullest = answers.reduce((one, other) =>
    Number(other.dbSize) > Number(one.dbSize) ? other : one,
  );
  const lacksLeader = answers.some(({ leader }) => leader === "0");
  return [
    judgeVersions(answers),
    judgeMembers(address, silent, lacksLeader),
    judgeAlarms(answers),
    judgeUsage(await usageReader(address)(fullest)),
    judgeAccess(address),
  ];
}

/** etcd 3.5.28 to 3.5.31 and 3.6.0 to 3.6.11 answer Status only to root. */
async function inspectByMetrics(
  address: EtcdAddress,
  silent: readonly string[],
): Promise<readonly Finding[]> {
  const read = await Promise.allSettled(address.members.map((one) => readMetrics(address, one)));
  const pages = read.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
  const versions = pages.flatMap(({ version }) => (version === undefined ? [] : { version }));
  const lacksLeader = pages.some(({ hasLeader }) => hasLeader === false);
  const unknown = (check: string): Finding => ({ ...findingOf("version/hidden"), check });
  return [
    versions.length === 0 ? unknown("version") : judgeVersions(versions),
    judgeMembers(address, silent, lacksLeader),
    unknown("alarms"),
    await usageByMetrics(address).then(judgeUsage, () => unknown("space")),
    judgeAccess(address),
  ];
}

/** etcd 3.6 and late 3.5 answer Status only to a user. A learner logs nobody in, so any member's token is taken. */
async function tokenFor(address: EtcdAddress): Promise<string | undefined> {
  if (address.login === undefined) return undefined;
  const logins = address.members.map(async (member) => {
    const client = await connect(address, member);
    const login = createLogin(address.login?.user, () => passwordOf(address));
    return login
      .token(client, { limit: LIMIT, signal: AbortSignal.timeout(LIMIT) })
      .finally(() => client.close());
  });
  // Without a token each member's own refusal is reported.
  return Promise.any(logins).catch(() => undefined);
}

async function ask(
  address: EtcdAddress,
  member: string,
  token: string | undefined,
): Promise<Status> {
  const client = await connect(address, member);
  try {
    return await call(
      client,
      "Status",
      {},
      { token, limit: LIMIT, signal: AbortSignal.timeout(LIMIT) },
    );
  } finally {
    client.close();
  }
}

function judgeVersions(answers: readonly Pick<Status, "version">[]): Finding {
  const versions = [...new Set(answers.map(({ version }) => version))];
  const unsound = versions.filter((version) => !isSound(version));
  if (unsound.length === 0) return ok("version", `etcd ${versions.join(", ")}`);
  return findingOf("version/etcd", { versions: unsound });
}

function isSound(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = version.split(".").map(Number);
  if (major !== 3) return major > 3;
  return minor >= OLDEST_MINOR && patch >= (SOUND_PATCH[`3.${minor}`] ?? 0);
}

function judgeMembers(
  { members }: EtcdAddress,
  silent: readonly string[],
  lacksLeader: boolean,
): Finding {
  if (lacksLeader) return findingOf("members/no-leader");
  if (silent.length === 0) return ok("members", `${members.length} asked, all answer`);
  return findingOf("members/silent", { members: silent });
}

function judgeAlarms(answers: readonly Status[]): Finding {
  const alarms = [...new Set(answers.flatMap(({ errors }) => errors))];
  return alarms.length === 0 ? ok("alarms", "none") : findingOf("alarms", { why: alarms });
}

const judgeAccess = ({ login, tls }: EtcdAddress): Finding =>
  login !== undefined || tls?.cert !== undefined
    ? ok("rights", "this client authenticates")
    : findingOf("rights/etcd");
