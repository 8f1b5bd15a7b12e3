/** What is written down of a run. All of it is JSON; times are milliseconds since 1970 by the writer's clock. */
import type { WorkflowDefinition } from "./definition.js";
import type { RunStatus, StepStatus } from "./lifecycles.js";
import type { StepError } from "./retry.js";

export type Values = Readonly<Record<string, unknown>>;

/** What a run is to do. Only a re-run or a rollback changes it. */
export interface Plan {
  readonly definition: WorkflowDefinition;
  readonly variables: Values;
  readonly context: Values;
  readonly maxParallel: number;
  /** A variable that is missing is null, also in child runs. */
  readonly allowMissingVariables?: boolean;
  /** Present if the run uses a feature that format 1 readers would misread. */
  readonly format?: number;
  /** Trigger rules count the elements of a mapped step. Without it they count the mapped step as one dependency. */
  readonly countsElements?: boolean;
  /** The version that started the run again after its steps were undone. A rollback cannot go back beyond it. */
  readonly restartVersion?: number;
  /** In a child run: the token of the parent's latest attempt that resumed or undid it. */
  readonly parentToken?: number;
  /** @internal In a child run that replaces one that has timed out: what its steps inherit, by their ids. */
  readonly inherited?: Readonly<Record<string, Inherited>>;
}

/** A step's idempotency key in a former child run, or the ids of a `workflow` step's children there. */
export interface Inherited {
  readonly key?: string;
  readonly childIds?: readonly string[];
}

/**
 * How far the compensation of a run is. `uncertain`: a step with an `undo` may have had its effect without completing,
 * such as a payment that timed out, so that undo has not run.
 */
export type UndoStatus = "running" | "completed" | "failed" | "uncertain";

/** Keeps a run until the durable actor that started it has released it. */
export interface RunHold {
  /** Names the shard of the actor. */
  readonly holder: string;
  readonly cancelMode: "graceful" | "immediate";
  /** Identifies the actor's declaration of the workflow. */
  readonly digest: number;
  /** The run could not be created as asked. It runs no step, and its `context` has the reason as `refusal`. */
  readonly isRefused?: true;
}

/** What a held run waits for once it has ended: this, followed by its holder. */
export const HELD_PREFIX = "actor:";

/** What a child run knows of the runs above it. */
export interface Ancestry {
  /** When the top run was created. */
  readonly createdMs: number;
  /** The product of the numbers of children that the runs above it have. */
  readonly width: number;
}

/** How a run without an owner is queued. `queue-entry.ts` computes it. */
export interface QueueEntry {
  /** Of the runs that are due, the one with the lowest rank is taken first. */
  readonly rankMs: number;
  readonly demands: readonly string[];
}

/** A run without its steps. */
export interface RunSummary {
  readonly id: string;
  readonly name: string;
  readonly status: RunStatus;
  /** Counts its transactions from 1. */
  readonly version: number;
  readonly tags: readonly string[];
  /** The run of which it is a step, and how many are above it. */
  readonly parent: string | null;
  readonly depth: number;
  /** The orchestrator that runs it; null while there is nothing to do, or nobody has taken it. */
  readonly owner: string | null;
  /** From when on it needs an orchestrator: 0 for now, null for not until somebody acts on it. */
  readonly dueMs: number | null;
  /** What its steps wait for, 100 at most: `signal:<name>`, `executor:<type>`, `retry`, `sleep`, `workflow`, `retryUndo`, `actor:<shard>`, `earlierRun`, `undo:<key>`. */
  readonly waitsFor: readonly string[];
  /** Counts steps; the total grows when a mapped step gets its elements. */
  readonly progress: { readonly ended: number; readonly total: number };
  readonly createdMs: number;
  readonly updatedMs: number;
  readonly endedMs: number | null;
  /** When the run was started. Missing while it is pending, and if release 0.1.0 wrote it last. */
  readonly startedMs?: number | null;
  /** The version of its definition, if that has one. */
  readonly definitionVersion?: number;
  /** Present once the run has begun to undo its completed steps, or has ended with an uncertain undo. */
  readonly undo?: UndoStatus;
  /** The run has completed, and has steps that its parent run can have undone. */
  readonly isUndoable?: boolean;
  /** The run is a failed child, and one of its steps may have had its effect without completing. */
  readonly hasUnknownOutcome?: boolean;
  /** The format in which the run is stored, if that is later than 1. */
  readonly format?: number;
  /** It has no owner because it only waits for child workflows or for an executor that no orchestrator has. */
  readonly isParked?: true | undefined;
  /** The executor that an orchestrator needs to continue it. Set only while it has no owner. */
  readonly nextExecutor?: string | undefined;
  /** @internal Set only while it has no owner. Missing if a release up to 0.6.0 wrote it last. */
  readonly queue?: QueueEntry | undefined;
  /** @internal Set in a child run. Missing if a release up to 0.6.0 wrote it last. */
  readonly ancestry?: Ancestry | undefined;
  /** The durable actor that started it with `fromWorkflow`. */
  readonly actor?: { readonly kind: string; readonly id: string };
  /** Present until that actor has applied the result, or no longer waits for it. */
  readonly hold?: RunHold;
  /** Whether that actor still waits for it. If not, `rerun` needs `force`. */
  readonly isAwaited?: boolean;
}

/** A step to which nothing has happened has none. */
export interface StepRecord {
  readonly id: string;
  readonly status: StepStatus;
  readonly result?: unknown;
  /** Of the latest attempt that failed, until one succeeds. */
  readonly error?: StepError | undefined;
  /** Attempts that failed. */
  readonly failures?: number | undefined;
  /** Attempts that ended with their process. */
  readonly interruptions?: number | undefined;
  /** The version of the run by which it was last started. */
  readonly token?: number | undefined;
  /** The version by which it was first started. */
  readonly firstToken?: number | undefined;
  readonly startedMs?: number | undefined;
  readonly endedMs?: number | undefined;
  /** When its attempt or its wait is over, or the next attempt is due. */
  readonly dueMs?: number | undefined;
  /** What its executor has last reported. */
  readonly progress?: unknown;
  /** Why it is unrunnable, skipped or cancelled. */
  readonly reason?: string | undefined;
  /** Who has signalled, settled or cancelled it. */
  readonly by?: string | undefined;
  readonly isPaused?: boolean | undefined;
  /** Its present attempt is the last: it was cancelled gracefully. */
  readonly isCancelling?: boolean | undefined;
  /** A signal that has come and is not its result yet. */
  readonly signal?: { readonly value: unknown; readonly by: string; readonly name?: string } | undefined;
  /** Of a mapped step: its elements, unless it follows another one's, and their names, unless they are indexes. */
  readonly elements?: readonly unknown[] | undefined;
  readonly names?: readonly string[] | undefined;
  /** A clean-up step whose run or branch was cancelled: it runs whatever its trigger rule says. */
  readonly isCleanup?: boolean | undefined;
  /** Orders the completed steps that have an undo: a later one has a higher number. */
  readonly completionOrder?: number | undefined;
  /** In an undo step: the id of the step that it undoes, and its position among the undo steps. */
  readonly undoes?: string | undefined;
  readonly undoOrder?: number | undefined;
  /** The `firstToken` with which it handled a failure before it was reset. It reuses that key for the next failure. */
  readonly failureToken?: number | undefined;
  /** The `firstToken` of an earlier undo step that was skipped. The next undo step reuses its idempotency key. */
  readonly undoToken?: number | undefined;
  /** The token of the earlier attempt whose child workflow this step resumes. */
  readonly childToken?: number | undefined;
  /** A child workflow of this step that ended with a failed undo. The step does not start while it has one. */
  readonly failedChild?: FailedChild | undefined;
  /** A child workflow of this step has ended with an uncertain undo. A re-run of the step clears this. */
  readonly hasUncertainChild?: true | undefined;
  /** Present once an attempt has ended without telling whether it had its effect. */
  readonly unknownOutcome?: UnknownOutcome | undefined;
  /** In the child workflow that it resumes, steps with an unknown outcome get new idempotency keys. */
  readonly renewsKeys?: true | undefined;
  /** Present in a wait that was ended so that the undo could begin. `wakeMs` is the deadline of a sleep. */
  readonly uselessWait?: { readonly wakeMs?: number | undefined } | undefined;
  /** The record belongs to no step, and readers skip it. Releases 0.6.0 to 0.12.0 have stored such records. */
  readonly isPlaceholder?: true | undefined;
}

/** The idempotency key and the input with which a step may have had its effect. */
export interface UnknownOutcome {
  /** The `firstToken` of which the key is made. */
  readonly token: number;
  readonly inputDigest: string;
  /** In a `workflow` step that was reset: the token of the attempt that created the child. */
  readonly childToken?: number;
  /** @internal The tokens of children that cannot be resumed, the latest first. The next child inherits keys from one. */
  readonly formerChildren?: readonly number[];
  /** @internal The re-run had `keepKeys`, which also applies inside the child that this step resumes or starts next. */
  readonly keepsKeys?: true;
}

/** A child run whose undo has failed, and the token of the attempt that created it. */
export interface FailedChild {
  readonly id: string;
  readonly token: number;
}

/** A task or a child workflow that nobody waits for any more, and that is still to be told. */
export interface Recall {
  readonly kind: "task" | "workflow";
  readonly step: string;
  readonly token: number;
  /** The child workflow may have steps to undo, so the recall stays open until the child has ended. */
  readonly isAwaited?: true;
  /** It stands for the run's predecessors, and names no step. */
  readonly isPredecessor?: true;
}

/** Who changes a run, and why. Both are recorded in the run's history. */
export interface Attribution {
  /** The person or program that makes the change. @default the path of the node */
  readonly by?: string;
  /** Why the change is made, as free text. */
  readonly reason?: string;
}

/** What somebody did to a run, or what became of it. */
export interface WorkflowEvent {
  readonly type: string;
  readonly by?: string | undefined;
  readonly step?: string | undefined;
  /** To which it was rolled back. */
  readonly version?: number;
  readonly reason?: string | undefined;
}

/** One transaction: what leads from the version before to this one. */
export interface RunChange {
  readonly version: number;
  readonly atMs: number;
  /** The process that wrote it. */
  readonly writer: string;
  readonly status: RunStatus;
  readonly events: readonly WorkflowEvent[];
  /** Those that have changed, as they are afterwards. */
  readonly steps: readonly StepRecord[];
  /** If it has changed. */
  readonly plan?: Plan | undefined;
  /** All that are open afterwards. */
  readonly recalls?: readonly Recall[] | undefined;
}

/** A run at one version, but for its summary. */
export interface Snapshot {
  readonly plan: Plan;
  readonly steps: readonly StepRecord[];
  readonly recalls: readonly Recall[];
}

/** What all changes from the first one on lead to. */
export function snapshotOf(changes: readonly RunChange[]): Snapshot {
  const steps = new Map<string, StepRecord>();
  for (const change of changes) for (const step of change.steps) steps.set(step.id, step);
  const plan = changes.findLast((change) => change.plan !== undefined)?.plan as Plan;
  return { plan, steps: [...steps.values()], recalls: changes.at(-1)?.recalls ?? [] };
}

export const NAME_RULE = "a string of 1 to 200 characters, without control characters";

/** Fit for a key of the store and a text column. */
export function isName(value: unknown): value is string {
  return typeof value === "string" && value.length <= 200 && /^[^\p{Cc}\p{Cs}]+$/u.test(value);
}
