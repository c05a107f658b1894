// The CNI verbs: a checked call becomes one request to the leasing side, and its outcome the plugin's output.

import { BrokerError, toBrokerError } from "#core/errors.ts";
import type { ContainerOwner } from "#core/ledger/lease.ts";
import type { Pool } from "#core/address/range.ts";
import type { Twins } from "#core/address/twin.ts";
import {
  type AddCall,
  type CheckCall,
  type CniCall,
  type CniVerb,
  type DelCall,
  type GcCall,
  type StatusCall,
  readCall,
} from "./call.ts";
import { checkFailure } from "./check.ts";
import { checkFamilies, confPool } from "./conf-pool.ts";
import { formatToken, parseToken } from "./confirm-token.ts";
import { MAX_RESOLV_CONF, chooseDns } from "./dns.ts";
import {
  type CniCode,
  CniFailure,
  cniCodes,
  failure,
  failureOf,
  formatFailure,
} from "./failure.ts";
import type { CniNode, ContainerLeasing } from "./leasing-port.ts";
import { type Netconf, invalidConf } from "./netconf.ts";
import { assigned, formatResult } from "./result.ts";
import { requestedIpv4, withTwins } from "./twins.ts";
import type { CniVersion } from "./version.ts";

export interface CniPorts {
  readonly leasing: ContainerLeasing;
  readonly node: CniNode;
  /** The boot that runs now. */
  readonly bootId: string;
  /** Reads a text file of at most `limit` bytes; undefined when there is none, rejects when it is longer or cannot be read. */
  readonly readText: (path: string, limit: number) => Promise<string | undefined>;
}

/** What the plugin prints and exits with. `confirm` comes back when the output has been written. */
export interface CniReply {
  readonly exitCode: 0 | 1;
  readonly stdout: string;
  readonly stderr?: string;
  readonly confirm?: string;
  /** The broker is starting or stopping: the plugin repeats the call. */
  readonly restarting?: true;
}

/** A call that was answered. */
export interface CniOutcome {
  readonly verb: CniVerb;
  /** CNI's number of the error, or that there was none. */
  readonly result: CniCode | "ok";
  readonly reply: CniReply;
}

export interface Cni {
  /**
   * Answers the body of `POST /v1/cni`, whatever it is. Rejects with a BrokerError only for a DEL that could not be made
   * durable: the plugin then spools it.
   */
  handle(body: unknown): Promise<CniOutcome>;
  /** Rejects with `invalid-request` for a token that is not ours. */
  confirm(token: unknown): Promise<void>;
}

type Success = Omit<CniReply, "exitCode">;

const nothing: Success = { stdout: "" };

export function createCni(ports: CniPorts): Cni {
  return {
    handle: async (body) => {
      const call = readCall(body, ports.bootId);
      const outcome = call.verb === "refused" ? call.failure : await perform(ports, call);
      const verb = call.verb === "refused" ? call.command : call.verb;
      if (!(outcome instanceof CniFailure))
        return { verb, result: "ok", reply: { exitCode: 0, ...outcome } };
      const stdout = formatFailure(call.version, outcome);
      const restarting = call.verb !== "refused" && !ports.node.serving();
      return {
        verb,
        result: outcome.code,
        reply: { exitCode: 1, stdout, ...(restarting && { restarting }) },
      };
    },
    confirm: async (token) => {
      const delivery = parseToken(token);
      if (delivery === undefined)
        throw new BrokerError("invalid-request", "the confirm token is not one of this broker's");
      await ports.leasing.confirm(delivery);
    },
  };
}

/**
 * Makes a spooled release durable; `false` when the body is anything else than a DEL that can be made. Rejects with a
 * BrokerError when it should be tried again.
 */
export async function applySpooled(
  leasing: Pick<ContainerLeasing, "detach">,
  body: unknown,
): Promise<boolean> {
  const call = readCall(body);
  if (call.verb !== "DEL") return false;
  await del({ leasing }, call);
  return true;
}

async function perform(ports: CniPorts, call: CniCall): Promise<Success | CniFailure> {
  if (call.verb === "DEL") return del(ports, call);
  try {
    return await performVerb(ports, call);
  } catch (error) {
    return failureOf(toBrokerError(error));
  }
}

function performVerb(
  ports: CniPorts,
  call: Exclude<CniCall, DelCall>,
): Promise<Success | CniFailure> {
  switch (call.verb) {
    case "ADD":
      return add(ports, call);
    case "CHECK":
      return check(ports, call);
    case "GC":
      return collect(ports, call);
    case "STATUS":
      return status(ports, call);
    default:
      return call satisfies never;
  }
}

async function add(ports: CniPorts, call: AddCall): Promise<Success | CniFailure> {
  const pool = usablePool(ports.node, call);
  if (pool instanceof CniFailure) return pool;
  const resolvConf = await readResolvConf(ports, call.conf);
  if (resolvConf instanceof CniFailure) return resolvConf;
  const { netns, stamp, identity, mac, sticky, requested, conf } = call;
  const { podNamespace, podName, podUid } = call.args;
  const owner = ownerOf(call);
  const twins = twinsIn(ports.node, pool);
  const outcome = await ports.leasing.attach({
    owner,
    attachment: {
      netns,
      stamp,
      ...(identity === undefined ? {} : { identity }),
      ...(podNamespace === undefined ? {} : { podNamespace }),
      ...(podName === undefined ? {} : { podName }),
      ...(podUid === undefined ? {} : { podUid }),
    },
    pool,
    requested: twins === undefined ? requested : requestedIpv4(twins, requested),
    strict: conf.ipam.strict === true && !isRetry(ports.leasing, call),
    ...(sticky === undefined ? {} : { sticky }),
    ...(mac === undefined ? {} : { mac }),
  });
  if (outcome.kind === "refused") return failureOf(outcome.error);
  const ips = outcome.leases.map((lease) => assigned(lease, pool));
  const result = { ips, routes: conf.ipam.routes ?? [], dns: chooseDns(conf, resolvConf) };
  const stdout = formatResult(call.version, twins ? withTwins(twins.prefix, result) : result);
  const confirm = formatToken(owner, outcome.leases);
  return { stdout, confirm, ...(call.warnings !== "" && { stderr: call.warnings }) };
}

/** A conf with ranges of its own names its IPv6 ranges itself. */
const twinsIn = (node: CniNode, pool: Pool): Twins | undefined =>
  pool.routed ? node.twins?.() : undefined;

/** The plugin sent this very call before, and that broker stopped between its commit and its reply. */
const isRetry = (leasing: ContainerLeasing, call: AddCall): boolean =>
  leasing
    .check(ownerOf(call))
    .some(({ attachment }) => attachment?.stamp.boottime === call.stamp.boottime);

/** Also called for spooled releases before the broker serves, so it asks for nothing but the ledger. */
async function del(
  ports: { readonly leasing: Pick<ContainerLeasing, "detach"> },
  call: DelCall,
): Promise<Success> {
  const { network, containerId, ifname, stamp } = call;
  await ports.leasing.detach({ network, containerId, ifname, stamp });
  return nothing;
}

async function check(ports: CniPorts, call: CheckCall): Promise<Success | CniFailure> {
  const pool = usablePool(ports.node, call);
  if (pool instanceof CniFailure) return pool;
  const twins = twinsIn(ports.node, pool);
  return (await checkFailure(call, ownerOf(call), pool, ports.leasing, twins)) ?? nothing;
}

async function collect(
  ports: CniPorts,
  { network, valid, stamp }: GcCall,
): Promise<Success | CniFailure> {
  if (valid === "absent") return nothing;
  if (!ports.node.serving()) return notServing(cniCodes.tryAgainLater);
  await ports.leasing.collect({ network, valid, stamp });
  return nothing;
}

async function status(ports: CniPorts, call: StatusCall): Promise<Success | CniFailure> {
  if (!ports.node.serving()) return notServing(cniCodes.unavailable);
  const pool = usablePool(ports.node, call);
  if (pool instanceof CniFailure)
    return pool.code === cniCodes.tryAgainLater ? notServing(cniCodes.unavailable) : pool;
  // A failed STATUS makes Kubernetes mark the node NotReady, which takes its running pods out of service.
  const needsAddress = call.conf.ipam.statusOnExhaustion === true;
  const reason = ports.node.unfit() ?? (needsAddress ? ports.node.closed() : undefined);
  if (reason !== undefined)
    return failure(cniCodes.unavailable, reason, "cocoon-net status shows the next step");
  if (needsAddress && ports.leasing.available(pool) === 0n) {
    return failure(
      cniCodes.unavailable,
      `no addresses are left in pool ${pool.name}`,
      "cocoon-net leases shows the holders",
    );
  }
  return nothing;
}

/** The pool that the call draws from, if the broker serves it now. */
function usablePool(
  node: CniNode,
  call: { network: string; version: CniVersion; conf: Netconf },
): Pool | CniFailure {
  const own = confPool(call.network, call.version, call.conf);
  if (own instanceof CniFailure) return own;
  if (!node.serving()) return notServing(cniCodes.tryAgainLater);
  if (own !== undefined) return own;
  const pool = node.pool();
  if (pool === undefined) {
    return failure(
      cniCodes.tryAgainLater,
      "the node has no address pool yet",
      "run cocoon-net init or cocoon-net adopt on this node",
    );
  }
  return checkFamilies(pool.sets, call.version) ?? pool;
}

async function readResolvConf(
  { readText }: CniPorts,
  { ipam }: Netconf,
): Promise<string | undefined | CniFailure> {
  if (!ipam.resolvConf) return undefined;
  const unread = (why: string) =>
    invalidConf(`could not read ipam.resolvConf ${ipam.resolvConf}`, why);
  try {
    return (await readText(ipam.resolvConf, MAX_RESOLV_CONF)) ?? unread("there is no such file");
  } catch (error) {
    return unread(toBrokerError(error).message);
  }
}

const ownerOf = ({ network, containerId, ifname }: AddCall | CheckCall): ContainerOwner => ({
  kind: "container",
  network,
  containerId,
  ifname,
});

const notServing = (
  code: typeof cniCodes.tryAgainLater | typeof cniCodes.unavailable,
): CniFailure =>
  failure(
    code,
    "the cocoon-net broker does not serve yet",
    "it is starting or stopping; cocoon-net status shows its state",
  );
