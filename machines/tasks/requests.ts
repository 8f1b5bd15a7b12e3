/**
 * What clients of the board ask and are told.
 *
 * A worker is told `task.assigned` for whatever is to run, and `task.revoked` when it is to end it; it says how that went by
 * `task.complete`, `task.fail` or `task.release`, each with the token of the claim. Whoever created a task or follows it is told
 * `task.ended`. Inputs and results above `INLINE_BYTES_MAX` are not in notices: they are asked for by `task.read`.
 */
import type { Refusal } from "../state/log-machine.js";
import type {
  HelpTask,
  TaskDescription,
  TaskQueue,
  TaskError,
  TasksStats,
  TaskSummary,
  TrailEntry,
  WorkerDescription,
} from "./descriptions.js";
import type { Capabilities, Needs } from "./fitting.js";
import type { TaskState } from "./task.js";

/** At most `max` tasks with this key run at a time. */
export interface TaskLimit {
  readonly key: string;
  readonly max: number;
}

export type TaskMeta = Readonly<Record<string, string>>;

/** What is left out has its default. */
export interface TaskWish extends Partial<TaskTerms> {
  readonly id: string;
  /** Selects the worker's handler. */
  readonly type: string;
}

export interface TaskTerms {
  readonly input: unknown;
  /** Headers for the handler. */
  readonly meta: TaskMeta | null;
  readonly needs: Needs;
  /** Capabilities that are taken if a free worker has them. */
  readonly prefers: Needs;
  /** Of the worker's slots. */
  readonly cost: number;
  readonly priority: number;
  readonly limit: TaskLimit | null;
  /** Until it is due. */
  readonly delayMs: number;
  /** How long it waits for a worker at most; null without limit. */
  readonly waitMs: number | null;
  /** How long an attempt may take; null without limit. */
  readonly runMs: number | null;
  readonly attemptsMax: number;
  /** Between the first attempt and the second; doubles from then on. */
  readonly backoffMs: number;
  /** The only worker that is to run it; null for any. */
  readonly worker: string | null;
  /** Of two tasks with the same key the second is the first. */
  readonly idempotencyKey: string | null;
  readonly ifUnrunnable: "wait" | "refuse";
}

export interface WorkerWish {
  readonly worker: string;
  readonly types: readonly string[];
  readonly capabilities: Capabilities;
  readonly slots: number;
  /** Slots that it is given tasks for beyond its own: these wait at the worker. */
  readonly prefetch?: number | undefined;
  /** It is given tasks only as often as it asks. */
  readonly isPulling: boolean;
  readonly metadata?: unknown;
  /** It is told how long its tasks have waited. */
  readonly isMeasured?: true;
}

export interface ClaimName {
  readonly token: number;
}

export interface PageWish {
  readonly offset: number;
  readonly limit: number;
}

export interface Page<Item> {
  readonly items: readonly Item[];
  readonly hasMore: boolean;
}

export interface TrailPage {
  readonly entries: readonly TrailEntry[];
  /** All up to this number were looked at. */
  readonly last: number;
}

export type TaskRequest =
  /** Decided in order, as many as one record holds. */
  | { readonly type: "batch"; readonly requests: readonly Short["request"][] }
  | ({ readonly type: "worker.register" } & WorkerWish)
  | { readonly type: "worker.update"; readonly worker: string; readonly capabilities: Capabilities }
  | { readonly type: "worker.unregister"; readonly worker: string }
  /** A pulling worker wants so many tasks more; less than none takes that back. */
  | { readonly type: "worker.ask"; readonly worker: string; readonly count: number }
  | ({ readonly type: "worker.list" } & PageWish)
  | { readonly type: "worker.describe"; readonly worker: string }
  | { readonly type: "task.create"; readonly task: TaskWish }
  /** Has the client told how it ends. */
  | { readonly type: "task.follow"; readonly id: string }
  | { readonly type: "task.describe"; readonly id: string }
  | ({
      readonly type: "task.list";
      readonly state: TaskState | null;
      readonly taskType?: string;
      readonly capability?: string;
    } & PageWish)
  | ({ readonly type: "queue.list" } & PageWish)
  | ({ readonly type: "blocker.list" } & PageWish)
  | { readonly type: "task.read"; readonly id: string; readonly what: "input" | "result" }
  | { readonly type: "task.claim"; readonly worker: string; readonly id: string }
  /** Takes up an offer. */
  | ({ readonly type: "task.begin" } & ClaimName)
  /** The answer to the notice of this name. */
  | ({ readonly type: "task.overdue" } & ClaimName)
  | ({ readonly type: "task.complete"; readonly result?: unknown } & ClaimName)
  | ({ readonly type: "task.fail"; readonly error: TaskError; readonly isFinal: boolean } & ClaimName)
  /** Gives it back: this attempt does not count. What is declined goes to another worker, if there is one. */
  | ({ readonly type: "task.release"; readonly isDeclined: boolean } & ClaimName)
  | ({ readonly type: "task.progress"; readonly progress: unknown } & ClaimName)
  | { readonly type: "task.cancel"; readonly id: string; readonly reason: string }
  /** It is done, without a worker or whatever that does. */
  | { readonly type: "task.resolve"; readonly id: string; readonly result?: unknown }
  | { readonly type: "task.redrive"; readonly id: string }
  /** Something stops whoever has the claim: this task is to remove it. */
  | ({ readonly type: "task.block"; readonly task: TaskWish; readonly message: string } & ClaimName)
  | { readonly type: "worker.block"; readonly worker: string; readonly task: TaskWish; readonly message: string }
  /** The answer to the notice of this name. */
  | { readonly type: "worker.doubted" }
  | { readonly type: "task.stats" }
  | { readonly type: "trail.confirm"; readonly name: string; readonly last: number }
  | {
      readonly type: "trail.read";
      readonly after: number;
      /** How the operations begin: "" for all. */
      readonly what: string;
      readonly limit: number;
      /** Has the client told when there is more, if there is nothing. */
      readonly isWaiting: boolean;
    };

/** One attempt at a task, as its worker is told. */
export interface Assignment {
  readonly worker: string;
  readonly token: number;
  readonly id: string;
  readonly type: string;
  /** 1 for the first; interrupted ones are not counted. */
  readonly attempt: number;
  readonly input?: unknown;
  readonly meta?: TaskMeta | undefined;
  /** How long the task has waited for this attempt since it was due, milliseconds; only for a worker that measures. */
  readonly queuedMs?: number | undefined;
  /** Unless it is 1. */
  readonly cost?: number | undefined;
  /** The input is to be read. */
  readonly isLarge?: true | undefined;
  /** The handler is not to begin before `task.begin` is answered. */
  readonly isOffer?: true | undefined;
}

export interface TaskEnd {
  readonly type: "task.ended";
  readonly id: string;
  /** How often the task was redriven before. */
  readonly round: number;
  readonly state: Extract<TaskState, "completed" | "dead" | "cancelled" | "expired">;
  readonly result?: unknown;
  /** The result is to be read. */
  readonly isLarge?: true;
  /** For people: why it was not completed. */
  readonly message: string;
  /** The worker that completed it, or the path of the node that said so; null if it was not completed. */
  readonly by: string | null;
}

export type TaskNotice =
  | { readonly type: "task.assigned"; readonly assignment: Assignment }
  /** Its `runMs` are over: a worker that lives says the same back, and the attempt has failed then. */
  | ({ readonly type: "task.overdue" } & ClaimName)
  /** The claim is void: the handler is to end, and to say so. */
  | ({ readonly type: "task.revoked"; readonly message: string } & ClaimName)
  | TaskEnd
  /** Another process at the same path has registered by this id. */
  | { readonly type: "worker.replaced"; readonly worker: string }
  /** The tree took this process for dead: its workers get nothing new until it says the same back. */
  | { readonly type: "worker.doubted" }
  /** The first entries after `after` that begin with `what`. */
  | ({ readonly type: "trail.grown"; readonly what: string; readonly after: number } & TrailPage)
  | { readonly type: "batch"; readonly notices: readonly Short["notice"][] };

export type TaskAnswer =
  /** The outcomes of the first requests, and what these gave to the client's own workers. */
  | {
      readonly type: "batch";
      readonly outcomes: readonly Short["outcome"][];
      readonly assignments: readonly Short["assignment"][];
    }
  | { readonly type: "worker.registered"; readonly claimTimeoutMs: number }
  | { readonly type: "worker.noted" }
  | ({ readonly type: "worker.listed" } & Page<WorkerDescription>)
  | { readonly type: "worker.described"; readonly worker: WorkerDescription | null }
  /** `obstacle`: why no worker in the tree can run it. */
  | { readonly type: "task.created"; readonly obstacle?: string }
  /** There is one with this id or idempotency key. */
  | { readonly type: "task.known"; readonly id: string; readonly obstacle?: string }
  /** `end` is null as long as it has not ended. */
  | { readonly type: "task.followed"; readonly round: number; readonly end: TaskEnd | null }
  | { readonly type: "task.described"; readonly task: TaskDescription }
  | ({ readonly type: "task.listed" } & Page<TaskSummary>)
  | ({ readonly type: "queue.listed" } & Page<TaskQueue>)
  | ({ readonly type: "blocker.listed" } & Page<HelpTask>)
  | { readonly type: "task.value"; readonly value?: unknown }
  | { readonly type: "task.claimed"; readonly assignment: Assignment }
  /** Somebody else has it, or it has ended, or is not due. */
  | { readonly type: "task.taken"; readonly state: TaskState; readonly worker: string | null }
  | { readonly type: "claim.noted" }
  /** The claim was revoked before, and nothing of it counts. */
  | { readonly type: "claim.void" }
  | { readonly type: "task.cancelled"; readonly state: TaskState }
  | { readonly type: "task.resolved"; readonly state: TaskState }
  | { readonly type: "task.redriven" }
  | { readonly type: "task.counted"; readonly stats: TasksStats }
  | { readonly type: "trail.confirmed"; readonly last: number }
  | ({ readonly type: "trail.entries" } & TrailPage);

export type RequestOf<Type extends TaskRequest["type"]> = Extract<TaskRequest, { readonly type: Type }>;

export type TaskOutcome = TaskAnswer | { readonly refusal: Refusal };

/** What batches are made of: see `short-forms.ts`. */
export interface Short {
  readonly request:
    | TaskRequest
    | [complete: 0, token: number, result?: unknown]
    | [create: 1, id: string, type: string, input?: unknown];
  readonly outcome: TaskOutcome | 0 | 1;
  readonly assignment: Assignment | [worker: string, token: number, id: string, type: string, input?: unknown];
  readonly notice: TaskNotice | [completed: string, by: string | null, result?: unknown];
}

export interface TasksOptions {
  /** Workers that are registered at a time. @default 10_000 */
  readonly maxWorkers?: number;
  /** How long a worker's `claim` waits for the board's answer, milliseconds. @default 5_000 */
  readonly claimTimeoutMs?: number;
  /** How long a pushed task waits for room at its worker before it expires, milliseconds. @default 10_000 */
  readonly pushTimeoutMs?: number;
  /** Tasks that have not ended. @default 100_000 */
  readonly tasksMax?: number;
  /** The largest input, result or progress; 262_144 at most. @default 65_536 */
  readonly valueBytesMax?: number;
  /** How long a task waits to be as urgent as one with a priority that is greater by 1, milliseconds. @default 60_000 */
  readonly ageingMs?: number;
  /** How often a task may lose its worker before it is dead: it may be what ends them. @default 5 */
  readonly interruptionsMax?: number;
  /** How long and how many ended tasks are kept. @default 3_600_000 */
  readonly endedMs?: number;
  /** Results above 1 KB stay for 10 s all the same, so that their creators can fetch them. @default 10_000 */
  readonly endedMax?: number;
  /** Entries that the trail keeps; 0 for no trail. @default 50_000 */
  readonly trailMax?: number;
  /** How long it keeps them, milliseconds. @default 604_800_000, a week */
  readonly trailMs?: number;
}

/** What notices hold of an input or a result. */
export const INLINE_BYTES_MAX = 1_024;
/** The most that `valueBytesMax` may be: a record holds it beside all else. */
export const VALUE_BYTES_LIMIT = 262_144;
/** After so much a page of a list or of the trail ends. */
export const PAGE_BYTES_MAX = 49_152;
/** Of ids, types, keys and labels. */
export const TASK_NAME_LENGTH_MAX = 512;
