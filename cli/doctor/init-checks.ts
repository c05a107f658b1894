// What would stop init on a node that has no pool yet: its plan is made, and nothing of it is done.

import { type BrokerError, toBrokerError } from "#core/errors.ts";
import { type Finding, findingOf, ok } from "#core/problems/finding.ts";
import { requireIdentity, withCloud } from "#provision/clouds.ts";
import { CLOUD_PATIENCE_MS } from "#provision/cloud-side.ts";
import { RangeTooSmall } from "#provision/errors.ts";
import { goalOf, settingsOf } from "#provision/goal.ts";
import { prepareInit } from "#provision/init.ts";
import { type Config, cloudEnvironment } from "#config/load.ts";

/** No finding unless a cloud and a subnet are named. Never throws: doctor must show its other findings. */
export async function checkInit(
  config: Config,
  now: () => number,
  interrupted: AbortSignal,
): Promise<readonly Finding[]> {
  const { platform, subnet } = config;
  if (platform === undefined || platform === "local" || subnet === undefined) return [];
  const signal = AbortSignal.any([interrupted, AbortSignal.timeout(CLOUD_PATIENCE_MS)]);
  try {
    const { plan } = await withCloud(platform, { environment: cloudEnvironment() }, async (cloud) =>
      prepareInit(cloud, {
        goal: goalOf(config, undefined),
        settings: settingsOf(config),
        identity: await requireIdentity(cloud, signal),
        record: {
          pool: undefined,
          save: () => Promise.reject(new Error("doctor changes nothing")),
        },
        now,
        signal,
      }),
    );
    return plan.warnings.length === 0
      ? [ok("init", "nothing would stop it")]
      : plan.warnings.map((why) =>
          findingOf("init/warned", { why, platform, subnet: String(subnet) }),
        );
  } catch (thrown) {
    return [refused(toBrokerError(thrown))];
  }
}

function refused(error: BrokerError): Finding {
  const { code, message: why, hint } = error;
  if (code === "cloud-unavailable") return findingOf("init/unread", { cause: why, hint });
  return findingOf(error instanceof RangeTooSmall ? "init/range" : "init/refused", { why, hint });
}
