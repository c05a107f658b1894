// What provisioning would do, as data: printed by --dry-run, then made step by step.

export type StepAction =
  | "write"
  | "keep"
  | "remove"
  | "make"
  | "attach"
  | "detach"
  | "update"
  | "wait"
  | "check";

/** One change, in the words of a person who would make it by hand. */
export interface Step {
  readonly action: StepAction;
  /** Path, link or other thing that the step is about. */
  readonly target: string;
  /** What it will be, or why it stays. */
  readonly detail: string;
}

/** An ordered list of steps; steps that only keep something are in it, so that a person sees everything. */
export interface CloudPlan<Work = unknown> {
  readonly steps: readonly CloudStep<Work>[];
  readonly warnings: readonly string[];
  /** The size to record, where the cloud chose a smaller one than the goal's. */
  readonly poolSize?: number | undefined;
}

/** One step of a plan, made by exactly the calls that it names. */
export interface CloudStep<Work = unknown> extends Step {
  /** The same in every run that wants the same thing: `create-eni/3`. Key of the journal and seed of the client token. */
  readonly id: string;
  /** Names of the API's calls that change something, in order, each made once when nothing fails; empty for reads and waits. */
  readonly changes: readonly string[];
  /** Names of the API's calls that only read; how often depends on how long the cloud takes. */
  readonly reads: readonly string[];
  /** Steps of one unit (`eni/3`) stand or fall together; without one, a step is needed by all. */
  readonly unit?: string;
  /** Everything that making it needs, decided when it was planned; absent for what only stays. */
  readonly work?: Work;
}

/** The detail of a step that has nothing to remove. Text for people leaves such steps out. */
export const ABSENT = "already gone";

/** A file that should not be there, against whether it is. */
export const planFileRemoval = (target: string, present: boolean, detail: string): Step =>
  present ? { action: "remove", target, detail } : { action: "keep", target, detail: ABSENT };

/** Something that stays, in the plan so that a person sees it, with the reason. */
export const keepStep = (id: string, target: string, detail: string): CloudStep<never> => ({
  id,
  action: "keep",
  target,
  detail,
  changes: [],
  reads: [],
});

/** Steps that change something, in the cloud or on this machine. */
export const pendingSteps = ({ steps }: CloudPlan): readonly CloudStep[] =>
  steps.filter(({ action }) => action !== "keep" && action !== "check" && action !== "wait");
