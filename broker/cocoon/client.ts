// A client for the read-only API of `cocoon daemon`.

import { existsSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import * as z from "zod/mini";
import { parseJson } from "#core/parse-json.ts";
import { readText } from "#api/answer-text.ts";
import { isLabelText } from "#core/printable.ts";
import { SECOND } from "#core/time.ts";
import { sendRequest } from "#io/http.ts";

const ANSWER_LIMIT = 3 * SECOND;
/** A VM takes about 300 bytes. */
const MAX_ANSWER_BYTES = 16 * 1_024 * 1_024;

const text = z.string().check(z.refine(isLabelText));
const vmName = z.catch(text, "");
/** The daemon's short record has `name`. Cocoon's full record has `config.name`. */
const vmList = z.array(
  z.object({
    id: text,
    name: vmName,
    state: z.catch(z.string(), ""),
    config: z.catch(z.object({ name: vmName }), { name: "" }),
  }),
);
/** Go writes an empty list as null. A missing list is an error: it must not mean that every VM is gone. */
const vmsAnswer = z.union([z.object({ vms: z.nullable(vmList) }), vmList]);

export interface ListedVm {
  readonly id: string;
  readonly name: string;
  /** Such as `running` or `stopped`. */
  readonly state?: string;
}

export interface CocoonClient {
  /** The daemon is optional. */
  exists(): boolean;
  vms(signal: AbortSignal): Promise<readonly ListedVm[]>;
  /** The daemon's list is incomplete before its first pass, and while it cannot read its records. */
  isHealthy(signal: AbortSignal): Promise<boolean>;
  /** Calls back on every event until the stream ends. Events can be lost, so their content is not used. */
  follow(changed: () => void, signal: AbortSignal): Promise<void>;
}

export function createCocoonClient(socketPath: string): CocoonClient {
  const open = (path: string, signal: AbortSignal): Promise<IncomingMessage> =>
    sendRequest(socketPath, { path, signal, agent: false });

  async function read(
    path: string,
    signal: AbortSignal,
  ): Promise<{ status: number; body: string }> {
    const limit = AbortSignal.timeout(ANSWER_LIMIT);
    try {
      const response = await open(path, AbortSignal.any([signal, limit]));
      return {
        status: response.statusCode ?? 0,
        body: await readText(response, MAX_ANSWER_BYTES, "the daemon"),
      };
    } catch (thrown) {
      signal.throwIfAborted();
      throw limit.aborted ? new Error(`no answer within ${ANSWER_LIMIT / SECOND} s`) : thrown;
    }
  }

  return {
    exists: () => existsSync(socketPath),
    async vms(signal) {
      const { status, body } = await read("/v1/vms", signal);
      const { data } = z.safeParse(vmsAnswer, parseJson(body));
      if (status !== 200 || data === undefined)
        throw new Error(`its answer (status ${status}) is not a list of VMs`);
      return (Array.isArray(data) ? data : (data.vms ?? [])).map((vm) => ({
        id: vm.id,
        name: vm.name || vm.config.name || vm.id,
        state: vm.state,
      }));
    },
    // 404: the daemon has no health check.
    isHealthy: async (signal) => [200, 404].includes((await read("/healthz", signal)).status),
    async follow(changed, signal) {
      const response = await open("/v1/events", signal);
      if (response.statusCode !== 200) response.destroy();
      else for await (const _ of response) changed();
    },
  };
}
