// One pass of the membership control loop: compares what the node holds with what the store says, restores what is missing, and
// stops allocation where the store names another living owner.

import { randomUUID } from "node:crypto";
import { type Prefix, containsPrefix, formatPrefix, isSingle } from "#core/address/prefix.ts";
import { type Block, isOutdated, rivalsOf } from "#core/cluster/membership.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { SET_UP_ANEW, isRefusal, noCluster } from "#cluster/admission-error.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { readRules } from "#cluster/cluster-settings.ts";
import { restoreBlocks } from "#cluster/growth/further-blocks.ts";
import { type Newcomer, isSetAside, join } from "#cluster/join.ts";
import { Keys } from "#cluster/keys.ts";
import type { NodeRecord } from "#cluster/records.ts";
import { LONGEST_RENEWAL } from "#cluster/recovery.ts";
import type { Member } from "#cluster/registration.ts";
import type { Session } from "#cluster/store.ts";
import { keepEnd, readMember } from "#state/member-file.ts";
import { Challenge, ownBefore } from "./challenge.ts";
import { type MachineVerdict, cloneError, keepCloneProof, twinError } from "./clone-check.ts";
import {
  type Claimant,
  type Rival,
  disputedPart,
  fileDisputes,
  findRivals,
  overlapError,
  readDisputes,
  unprotectedError,
} from "./disputes.ts";
import { type Heartbeat, heartbeat, withClones } from "./heartbeat.ts";
import type { Joined } from "./joined.ts";
import { LeaseMirror } from "./lease-mirror.ts";
import {
  type Holdings,
  type OwnKeys,
  isRegistered,
  ownKeyNames,
  readOwnKeys,
  unrecordedBlocks,
} from "./own-keys.ts";
import type { SelfFence } from "./self-fence.ts";

/** After a refusal that no change of the node's own keys resolves. */
const RETRY: Millis = 15 * SECOND;

type Lease = { readonly session: Session; readonly seconds: number };
type Current = { readonly joined: Joined; readonly beat: Heartbeat; readonly end: () => void };
type Applying = Pick<Newcomer, "node" | "bootId" | "memberFile" | "nic" | "address" | "features">;
export interface ReconcilerOptions extends Applying {
  readonly subnet: Prefix;
  /** Blocks and single addresses beside the subnet, as they are served now. */
  readonly further?: () => readonly Prefix[];
  readonly machine?: MachineVerdict;
  readonly mirror: LeaseMirror;
  readonly selfFence: SelfFence;
  readonly about: () => Partial<NodeRecord>;
  readonly joined: (member: Member) => void;
  /** The store says that the node's epoch is over. True where the broker is to end with that error. */
  readonly replaced: (error: BrokerError, isSetAside: boolean) => Promise<boolean>;
  /** Why the node is no member; undefined when it is one. */
  readonly trouble: (error: BrokerError | undefined) => void;
  /** Why the node stopped allocating for another machine; undefined when it allocates again. Without `blocks`, all stop. */
  readonly conflict?: (error: BrokerError | undefined, blocks?: readonly Prefix[]) => void;
}

export class MemberReconciler {
  readonly #options: ReconcilerOptions;
  readonly #wake: () => void;
  readonly #broker: string = randomUUID();
  #current: Current | undefined;
  #lease: Lease | undefined;
  /** The connection on which this broker registered last. */
  #memberOn: CentralStore | undefined;
  readonly #challenge = new Challenge();
  #rivals: readonly Rival[] = [];
  #filed: readonly string[] = [];
  /** The single addresses that the store lacked at the last pass. */
  #missingSingles = "";
  /** Set where the loop is over: the machine is a clone, or the broker is to end. */
  final: { readonly error: BrokerError; readonly endsBroker: boolean } | undefined;

  /** `wake` asks for another pass. */
  constructor(options: ReconcilerOptions, wake: () => void) {
    this.#options = options;
    this.#wake = wake;
    if (typeof options.machine === "object")
      this.final = { error: cloneError(options, options.machine.clone), endsBroker: false };
  }

  get joined(): Joined | undefined {
    return this.#current?.joined;
  }

  holdings(): Holdings {
    const { node, subnet, further } = this.#options;
    return { node, subnet, further: further?.() ?? [] };
  }

  /** The keys whose change needs a pass, beside the disputes with this node. */
  watched(keys: Keys): readonly string[] {
    const ofRivals = this.#rivals.flatMap(({ node, prefix }) => [
      keys.sessions(node),
      keys.block(prefix),
    ]);
    return [...new Set([...ownKeyNames(keys, this.holdings()), ...ofRivals, ...this.#filed])];
  }

  /** Returns when another pass is due, if one is. Throws what the store throws, and the final error. */
  async reconcile(central: CentralStore): Promise<Millis | undefined> {
    const { node, trouble } = this.#options;
    if (this.#lease?.session.ended.aborted === true) await this.leave();
    const own = await readOwnKeys(central, this.holdings());
    if (own.record?.clones?.includes(this.#broker) === true) await this.#endAsClone();
    const { entry, record, isDrained, config: rules } = own;
    const current = this.#current;
    if (current && entry && record && isRegistered(own, node, current.joined.member)) {
      const missing = unrecordedBlocks(own, node, record.epoch);
      if (!this.#lostSingles(missing)) {
        const clones = await this.#keepBlocks(current.joined, record.instance, missing);
        return current.beat({ entry, record, isDrained, rules, clones });
      }
    }
    // This connection may refuse to write to an emptied store. The next one must be ready when the cluster is created again.
    if (!own.hasCluster && this.#memberOn === central) throw noCluster(central.keys);
    const refusal = own.hasCluster ? await this.#register(central, own) : noCluster(central.keys);
    trouble(refusal);
    if (refusal === undefined) return 0;
    if (current !== undefined) await this.leave();
    if (own.hasCluster) await this.#refused(central, refusal, own);
    const isFiled =
      !this.#memberOn && this.#filed.includes(central.keys.disputes(node, this.#broker));
    return (
      this.#challenge.note(isFiled ? ownBefore(own.session, this.#options) : undefined) ?? RETRY
    );
  }

  /** Ends the membership and its session. A session that is kept expires after its connection has closed. */
  async leave(keepsSession = false): Promise<void> {
    const session = this.#lease?.session;
    this.#challenge.note(undefined);
    this.#current?.end();
    [this.#current, this.#lease, this.#filed] = [undefined, undefined, []];
    if (!keepsSession) await session?.close();
  }

  async #session(central: CentralStore): Promise<Lease> {
    if (this.#lease !== undefined) return this.#lease;
    const seconds = (await readRules(central)).thresholds.session;
    const session = await central.store.session(seconds, LONGEST_RENEWAL);
    session.ended.addEventListener("abort", this.#wake, { once: true });
    return (this.#lease = { session, seconds });
  }

  /** Writes the four keys of a member in one transaction. Returns the refusal, if there is one. */
  async #register(central: CentralStore, own: OwnKeys): Promise<BrokerError | undefined> {
    const options = this.#options;
    const kept = await readMember(options.memberFile);
    // An ended epoch stays ended, whatever a restored store says later.
    if (kept?.ended !== undefined)
      return new BrokerError("node-replaced", kept.ended, { hint: SET_UP_ANEW });
    const { session, seconds } = await this.#session(central);
    // A state folder has one broker at a time. One that took our place runs on a copy, even with the same boot ID.
    const other = this.#memberOn ? own.session?.broker : undefined;
    const about = {
      ...options.about(),
      ...withClones(own.record, other === undefined || other === this.#broker ? [] : [other]),
      ...(own.record === undefined && kept?.drained === true && { drain: true }),
    };
    const newcomer = {
      ...options,
      about,
      serves: true,
      broker: this.#broker,
      restores: this.#memberOn !== undefined,
      supersedes: this.#challenge.unanswered,
    };
    let member: Member;
    try {
      member = await join(central, session, newcomer);
    } catch (thrown) {
      if (thrown instanceof BrokerError && isRefusal(thrown)) return thrown;
      throw thrown;
    }
    if (own.record?.epoch === member.epoch) await options.selfFence.drain(own.isDrained);
    options.selfFence.joined(() => session.deadline() - seconds * SECOND);
    const superseded = new AbortController();
    this.#current?.end();
    const ended = AbortSignal.any([session.ended, superseded.signal]);
    this.#current = {
      joined: { central, member, ended },
      beat: heartbeat(central, member, { ...options, now: () => performance.now() }),
      end: () => superseded.abort(),
    };
    this.#memberOn = central;
    options.joined(member);
    return undefined;
  }

  /** Only the cloud knows who has a single address, and each new registration asks it. One registration for each loss is enough. */
  #lostSingles(missing: readonly Prefix[]): boolean {
    const before = this.#missingSingles;
    this.#missingSingles = missing.filter(isSingle).map(formatPrefix).join();
    return this.#missingSingles !== "" && this.#missingSingles !== before;
  }

  /** Restores a member's further blocks, and settles who else claims its addresses. Returns the clones that wait for an answer. */
  async #keepBlocks(
    { central, member }: Joined,
    instance: string,
    missing: readonly Prefix[],
  ): Promise<readonly string[]> {
    const claimant = this.#claimant(instance);
    // The node may have given a block back while the store was read.
    const lacking = claimant.held.filter((block) =>
      missing.some((one) => containsPrefix(one, block)),
    );
    const named = { ...member, node: claimant.node };
    const owners = await findRivals(central, claimant, lacking);
    const rivals = owners.filter((block) => !isOutdated(block, named, lacking));
    const { clones, overlaps: claimed } = await readDisputes(central, claimant);
    await this.#dispute(central, claimant, rivals, claimed);
    const free = lacking.filter((block) => rivalsOf(rivals, [block]).length === 0);
    if (free.length > 0)
      await restoreBlocks(central, named, free).catch((thrown: unknown) => {
        // A pool of `serve` lies there, which the grower reports; or a node took it just now, which the next pass sees.
        if (toBrokerError(thrown).code !== "address-unavailable") throw thrown;
      });
    return clones;
  }

  async #refused(central: CentralStore, error: BrokerError, own: OwnKeys): Promise<void> {
    const options = this.#options;
    if (error.code === "node-given-up") return options.selfFence.givenUp(error.message);
    if (error.code !== "node-replaced") {
      const claimant = this.#claimant((await readMember(options.memberFile))?.instance ?? "");
      const rivals = await findRivals(central, claimant, claimant.held);
      return this.#dispute(central, claimant, rivals, [], unprotectedError(error, own));
    }
    await keepEnd(options.memberFile, error.message);
    if (!(await options.replaced(error, await isSetAside(central, options)))) return this.leave();
    this.final = { error, endsBroker: true };
    throw error;
  }

  /** `claimed`: the blocks of this member that other nodes dispute. `unprotected` stops the whole node. */
  async #dispute(
    central: CentralStore,
    claimant: Claimant,
    rivals: readonly Rival[],
    claimed: readonly Block[],
    unprotected?: BrokerError,
  ): Promise<void> {
    const options = this.#options;
    const opposed = rivals.filter(({ isTwin }) => !isTwin || options.machine !== "original");
    const living = opposed.find(({ isAlive }) => isAlive);
    const other = living ?? claimed[0];
    const ofNode = living?.isTwin === true ? twinError(options) : unprotected;
    const error = ofNode ?? (other && overlapError(other));
    this.#rivals = rivals;
    // An owner that falls silent may still serve. Its conflict ends only with the overlap.
    if (error !== undefined || opposed.length === 0) {
      const blocks = ofNode !== undefined ? [] : disputedPart(claimant, [...opposed, ...claimed]);
      options.conflict?.(error, blocks);
      const code = living?.isTwin === true ? "old-session" : "conflict";
      await options.selfFence.conflict(error && { code, why: error.message }, blocks);
    }
    const session = async (): Promise<Session> => (await this.#session(central)).session;
    this.#filed = await fileDisputes(central, claimant, {
      rivals: opposed,
      isUnregistered: unprotected !== undefined,
      before: this.#filed,
      session,
    });
  }

  async #endAsClone(): Promise<never> {
    const proof = "another machine runs with the same state";
    const error = cloneError(this.#options, proof);
    this.final = { error, endsBroker: false };
    await this.#options.selfFence.conflict({ code: "clone", why: error.message });
    await keepCloneProof(this.#options, proof);
    throw error;
  }

  #claimant(instance: string): Claimant {
    const { node, subnet, further } = this.holdings();
    const held = [subnet, ...further.filter((block) => !isSingle(block))];
    return { node, instance, broker: this.#broker, held };
  }
}
