// How the broker is doing: whether it serves, what it found at start, and what is wrong now, as status and health checks tell it.

import type { LoadedLedger } from "#core/ports.ts";
import type { NodeItem, StatusAnswer } from "#api/contract.ts";
import type { Problem } from "#api/problems.ts";
import type { ExplainedLabel, Label } from "#core/problems/table.ts";
import { ALLOCATE, type Verdict } from "#core/holdings/verdict.ts";
import type { Report } from "#core/problems/row.ts";

/** Failed items kept for `status`; the oldest give way. Labels need no limit, and many are registered only once. */
const MAX_ITEMS = 64;

/** A row of the table in `core/problems`, and the guest that it is about. */
export type ProblemReport = Report & Pick<Problem, "ip" | "mac" | "port" | "name">;
type Reports = ProblemReport | readonly ProblemReport[];
/** A function is called at each look, and returns undefined once the cause is gone. */
type Warning<Reported> = Reported | (() => Reported | undefined);

export class Health {
  /** Why ADDs are not answered; undefined while they are. */
  notServing: string | undefined = "starting";
  /** Whether runtimes have been told of us: the conflist is there, or could not be written. */
  announced = false;
  /** Nothing is forwarded from the bridge: the rules that drop some of it are missing. */
  closed = false;
  /** Since when the ledger takes no change, as people read it: ADDs are answered, and all fail. */
  unwritableSince: string | undefined;
  ledger: Omit<LoadedLedger, "records"> = { condition: "missing" };
  /** The ledger was missing, damaged or restored at the start, so it may lack what the last broker knew. */
  wasLedgerRebuilt = false;
  setup: readonly NodeItem[] = [];
  readonly #warnings = new Map<
    string,
    { readonly label: Label; readonly warning: Warning<Reports | string> }
  >();

  readonly #verdict: () => Verdict;

  constructor(verdict: () => Verdict = () => ALLOCATE) {
    this.#verdict = verdict;
  }

  /** Why no pod should be sent here: it would get no address, or could reach nobody. */
  get unfit(): string | undefined {
    if (this.notServing !== undefined) return this.notServing;
    if (this.unwritableSince !== undefined)
      return `the ledger has not been writable since ${this.unwritableSince}`;
    return this.closed
      ? "nothing is forwarded from the bridge: its drop rules cannot be written"
      : undefined;
  }

  /** Also counts a node that waits to learn whether its addresses are still its own. */
  get unconfirmed(): string | undefined {
    const { isUnready, why } = this.#verdict();
    return this.unfit ?? (isUnready ? why : undefined);
  }

  /** The cluster has given this node's subnet away for good. */
  get isReplaced(): boolean {
    return this.#verdict().code === "replaced";
  }

  /** Why nobody should be sent here yet; undefined when the start is over as well. */
  get notReady(): string | undefined {
    return this.unconfirmed ?? (this.announced ? undefined : "writing the conflist");
  }

  /** Keeps the newest warning with this label. A string is the cause, and the table of problems supplies the rest. */
  warn<One extends Label>(
    label: One,
    warning: Warning<Reports | (One extends ExplainedLabel ? string : never)>,
  ): void {
    this.#put(label, label, warning);
  }

  clear(label: Label): void {
    this.#warnings.delete(label);
  }

  /** Reports an item of the node's set-up, such as a link. Without `why`, the item is right again. */
  setItem(item: string, why?: string): void {
    if (why === undefined) this.#warnings.delete(item);
    else this.#put(item, "setup", why);
    const items = [...this.#warnings].filter(([about, { label }]) => about !== label);
    for (const [oldest] of items.slice(0, -MAX_ITEMS)) this.#warnings.delete(oldest);
  }

  #put(about: string, label: Label, warning: Warning<Reports | string>): void {
    // The newest comes last.
    this.#warnings.delete(about);
    this.#warnings.set(about, { label, warning });
  }

  /** Every warning that holds now. */
  reports(): readonly {
    readonly about: string;
    readonly label: Label;
    readonly report: string | ProblemReport;
  }[] {
    return [...this.#warnings].flatMap(([about, { label, warning }]) =>
      [(typeof warning === "function" ? warning() : warning) ?? []]
        .flat()
        .map((report) => ({ about, label, report })),
    );
  }

  warnings(): string[] {
    return this.reports().map(({ report }) =>
      typeof report === "string" ? report : `${report.what}: ${report.why}; ${report.next}`,
    );
  }

  /** What the warnings are about. */
  warned(): readonly string[] {
    return [...new Set(this.reports().map(({ about }) => about))];
  }

  /** What was damaged or torn has been put right from evidence; how it was at start stays visible. */
  rebuilt(): void {
    this.wasLedgerRebuilt ||= this.ledger.condition !== "sound";
    const { detail } = this.ledgerView();
    this.ledger = {
      condition: "sound",
      ...(detail === undefined ? {} : { detail: `repaired at start: ${detail}` }),
    };
  }

  /** Set-up and warnings as `status` shows them. */
  view(): Pick<StatusAnswer, "setup" | "warnings"> {
    return { setup: [...this.setup], warnings: this.warnings() };
  }

  /** The ledger as `status` shows it. */
  ledgerView(): Pick<StatusAnswer["ledger"], "condition" | "detail"> {
    const { condition, detail, aside } = this.ledger;
    const words = [detail, aside === undefined ? undefined : `moved to ${aside}`];
    const told = words.filter((word) => word !== undefined).join("; ");
    return told === "" ? { condition } : { condition, detail: told };
  }
}
