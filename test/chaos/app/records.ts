/** What the processes of the application's chaos run write into their journals. The rules read nothing else. */
import type { Journaled } from "../process-journal.js";
import type { AppPlan, Release } from "./plan.js";

export const WORK = ["event", "run"] as const;
export type Work = (typeof WORK)[number];

export const STEPS = ["reserve", "charge", "ship"] as const;

/** The task type that the operator pauses. */
export const PAUSED_TYPE = "mail";

export const NAMES_A_BOUND = /\b(?:tasksMax|reserveMax|keysMax|windowSize|windowBytes)\b/;
/** How often a task that waits for its limit is explained again, until the explanation names a bound. */
export const EXPLAIN_AGAIN_MS = 3_000;

/** How often a replica on a test host records its health. */
export const HEALTH_MS = 500;

/** What the replicas of a run with `--cloud` call and time. */
export const SERVICES = ["store", "task", "actors", "invocation", "run"] as const;
export type Service = (typeof SERVICES)[number];

/** The slots that each worker has for the tasks that accounts enqueue. */
export const RECEIPT_SLOTS = 2;

/** How many rows a whole import has. */
export const IMPORT_ROWS = 10;
/** How long a run waits for its approval. */
export const APPROVAL_MS = 3_000;

/** Returns the `work` of the task that an account enqueues for an event. */
export function receiptOf(event: string): string {
  return `receipt of ${event}`;
}

/** What a handler or an executor does. Times are on the clock of the journals. */
export interface Behaviour {
  readonly forMs: number;
  readonly ignoresSignal?: boolean;
  /** Until this time, it throws at its end. */
  readonly failsUntilMs?: number;
  /** From this time on it ends at once, so that a task which timed out can complete when it is retried. */
  readonly slowUntilMs?: number;
  /** Until this time, it blocks the event loop instead of waiting. */
  readonly blocksUntilMs?: number;
  /** If it starts before this time, it never returns. */
  readonly hangsUntilMs?: number;
}

/** One call of `tasks.create`, with its repetitions. */
export interface TaskSpec {
  /** Written through `connectApp`. */
  readonly isConnected?: true;
  /** Unlike that of any other call. The handler finds it in its input. */
  readonly work: string;
  readonly taskType: string;
  readonly behaviour: Behaviour;
  /** An id or idempotency key that other calls use too. */
  readonly sharedId?: string;
  /** The key of `replace` or `debounce`. */
  readonly replaces?: string;
  /** The key of its concurrency limit. */
  readonly limitKey?: string;
  /** Whether that limit is 1, and all its tasks have one `fairKey` and no priority that counts. */
  readonly isOrdered?: boolean;
  /** Names tasks of one type that differ only in their priority. */
  readonly campaign?: string;
  readonly priority?: number;
  readonly dueMs?: number;
  readonly timeoutMs?: number;
  readonly inTransaction?: boolean;
}

/** The states in which a purchase waits. Those that end in `Bare` have neither `onError` nor `after`. */
export const WAITS = ["task", "taskBare", "run", "runBare", "post"] as const;

/** One stay of a purchase in a state that waits. Its id is the `work` of its task or run. */
export interface Visit {
  readonly id: string;
  readonly actor: string;
  readonly waitsFor: (typeof WAITS)[number];
  readonly behaviour: Behaviour;
  /** The delay of the state's `after`. */
  readonly limitMs: number;
  /** A time before the step that entered the state. */
  readonly sentMs: number;
}

export type Cause = "done" | "error" | "timeout" | "event";

export type Action =
  | "retryAll"
  | "resumeAll"
  | "cancelTask"
  | "deleteActor"
  | "pauseType"
  | "resumeType"
  | "declareSchedule"
  | "removeSchedule";

type DriverEvent =
  | { readonly type: "planned"; readonly plan: AppPlan }
  | { readonly type: "fault" | "recovered" | "stalled"; readonly what: string }
  /** A web replica has no release. */
  | { readonly type: "spawned"; readonly replica: string; readonly release: Release | null }
  /** `stopping` is written before SIGTERM. */
  | { readonly type: "ready" | "stopping" | "gone"; readonly replica: string }
  | { readonly type: "backingUp" | "backedUp" | "restoring"; readonly how: string }
  /** Written once after the faults, and once after the restore. */
  | { readonly type: "read"; readonly stored: Stored };

type CallerEvent =
  /** Written before the call, which may take effect from then on. */
  | { readonly type: "submitted" | "acknowledged"; readonly work: Work; readonly id: string }
  | { readonly type: "creating"; readonly spec: TaskSpec }
  /** `create` has resolved. In a transaction, the task exists only after the commit. */
  | { readonly type: "created"; readonly work: string; readonly id: string; readonly isNew: boolean }
  /** A transaction writes its id into the table of commits, and posts an event with that id to an account. */
  | { readonly type: "begun" | "committing" | "committed"; readonly id: string }
  /** The output of a run, as its creator received it. */
  | { readonly type: "result"; readonly id: string; readonly value: unknown }
  /** A caller has learned that a task or run has completed. */
  | { readonly type: "settled"; readonly work: string }
  /** What `explain` said about a task that had not started some seconds after it was due. */
  | { readonly type: "explained"; readonly work: string; readonly explanation: string }
  | { readonly type: "granted"; readonly token: number; readonly calledMs: number }
  /** The replica read the clock, `sinceMs`, and then found that it holds the lock. */
  | { readonly type: "holding"; readonly token: number; readonly sinceMs: number }
  /** A write through the root has succeeded. Each replica tries several in a second. */
  | { readonly type: "beat" }
  /** The largest input that the queue takes, by the limit of a release; null if it exceeds them all. */
  | { readonly type: "sawLimit"; readonly valueBytesMax: number | null; readonly calledMs: number }
  | { readonly type: "sawSchedule"; readonly everyMs: number | null; readonly calledMs: number }
  | { readonly type: "operating"; readonly action: Action; readonly target: string }
  | { readonly type: "operated"; readonly action: Action; readonly target: string; readonly calledMs: number }
  /** A call was rejected with this code. */
  | { readonly type: "rejected"; readonly code: string }
  /** A line at `info` has no `level`. */
  | {
      readonly type: "logged";
      readonly event: string;
      readonly message: string;
      readonly level?: "warn" | "error";
      readonly code?: string;
    }
  | { readonly type: "failed"; readonly what: string };

type HostEvent =
  /** A handler, or the executor of a `step`, has started. It returns `execution`, which is unique. */
  | {
      readonly type: "started";
      readonly execution: string;
      readonly work: string;
      readonly id: string;
      readonly step?: "hold" | "dispatch" | "release" | "convert";
      readonly isSurvey?: true;
      readonly token?: number;
      readonly attempt?: number;
      /** Only for a step. A task's is in its spec. */
      readonly timeoutMs?: number;
    }
  | { readonly type: "ended"; readonly execution: string; readonly outcome: "returned" | "failed" | "aborted" }
  | { readonly type: "aborted"; readonly execution: string; readonly reason: string }
  /** An order's executor has started. It returns `execution`, and writes it into the table of effects. */
  | { readonly type: "executed"; readonly id: string; readonly step: string; readonly execution: string }
  /** Written after the step's commit, so a crash may lose it. The clock showed `steppedMs` during the step. */
  | { readonly type: "entered"; readonly visit: Visit; readonly steppedMs: number }
  | { readonly type: "left"; readonly visit: Visit; readonly steppedMs: number; readonly cause: Cause };

/** `start` names one start of the device `id`. */
type LiveEvent =
  | { readonly type: "liveStarting"; readonly start: string; readonly id: string }
  | { readonly type: "liveStarted"; readonly start: string }
  | { readonly type: "liveEnded"; readonly start: string; readonly end: string }
  /** The replica `from` numbers its events in the order in which it sends them. */
  | { readonly type: "liveApplied"; readonly start: string; readonly from: string; readonly number: number }
  /** A `send`, or a `get` if `number` is null. `start` is the actor that has answered, if any. */
  | {
      readonly type: "liveAnswered";
      readonly id: string;
      readonly number: number | null;
      readonly calledMs: number;
      readonly start: string | null;
      readonly error?: { readonly code: string; readonly outcome: string };
    };

/** Each guest has an id of its own, and joins the one room once. */
type RoomEvent =
  | { readonly type: "roomJoined" | "roomLeaving" | "roomLeft" | "roomGap"; readonly guest: string }
  /** `broadcast` has resolved. A replica numbers its broadcasts in the order of the calls. */
  | { readonly type: "roomBroadcast"; readonly number: number; readonly calledMs: number }
  | { readonly type: "roomReceived"; readonly guest: string; readonly from: string; readonly number: number }
  | { readonly type: "roomRead"; readonly guests: readonly string[]; readonly calledMs: number };

/** One run of the handler of the survey `id`, which began at `sinceMs`. */
interface SurveyAttempt {
  readonly id: string;
  readonly sinceMs: number;
}

type SurveyEvent =
  | { readonly type: "surveyCreating"; readonly id: string; readonly approvedMs: number }
  /** A `wake` that was called after the time of approval has resolved. */
  | { readonly type: "surveyWoken"; readonly id: string }
  | (SurveyAttempt & { readonly type: "surveyReturned" })
  | (SurveyAttempt & { readonly type: "checkpointRan"; readonly name: string })
  | (SurveyAttempt & { readonly type: "checkpointResolved"; readonly name: string; readonly value: string });

type WholeWorkEvent =
  | { readonly type: "importCreating"; readonly id: string }
  /** The result of an import, as its creator received it. */
  | { readonly type: "imported"; readonly id: string; readonly rows: number }
  /** The signal of a run that was started after `calledMs` is committed. */
  | { readonly type: "approved"; readonly id: string; readonly calledMs: number };

type SingletonEvent =
  | { readonly type: "singletonDeclared" }
  /** A program of this replica has run from the replica's kill at `sinceMs` until now. */
  | { readonly type: "programOutlived"; readonly replica: string; readonly sinceMs: number }
  /** `generation` tells the runs on one replica apart. */
  | { readonly type: "singletonWrote"; readonly generation: number; readonly token: number };

type NetworkEvent =
  /** A network fault begins. The replicas `majority` still reach the storage and each other. */
  | { readonly type: "cut"; readonly majority: readonly string[] }
  | { readonly type: "healing" }
  /** A client of a silent NATS server has connected to another. */
  | { readonly type: "moved"; readonly replica: string }
  /** A round of calls has ended. `servesSome` says that the store and at least one actor have answered. */
  | {
      readonly type: "called";
      readonly calledMs: number;
      readonly failures: readonly string[];
      readonly servesSome: boolean;
    }
  | { readonly type: "health"; readonly ready: boolean; readonly why: string }
  /** The replica has lost a lock that no other replica asks for, or any lock in a run with only deploys. */
  | { readonly type: "lockLost" };

type CloudEvent =
  /** The replicas `healthy` must serve from now until `observed`. */
  | { readonly type: "observing"; readonly healthy: readonly string[] }
  | { readonly type: "observed" }
  | { readonly type: "timed"; readonly service: Service; readonly calledMs: number; readonly error: string | null };

export type AppEvent =
  | DriverEvent
  | CallerEvent
  | HostEvent
  | LiveEvent
  | RoomEvent
  | SurveyEvent
  | WholeWorkEvent
  | SingletonEvent
  | NetworkEvent
  | CloudEvent;
export type AppRecord = Journaled<AppEvent>;
export type RecordOf<Type extends AppEvent["type"]> = AppRecord & { readonly type: Type };

export interface Outcome {
  readonly state: string;
  readonly value: unknown;
}

export interface StoredTask extends Outcome {
  readonly attempts: number;
  readonly interruptions: number;
  readonly explanation: string;
}

/** A purchase that is still in a state that waits. */
export interface WaitingActor {
  readonly id: string;
  readonly visit: string;
  /** What `explain` says about the actor and about its task or run. */
  readonly why: string;
}

/** What one replica reads when the work has ended. Tasks and runs that do not exist are left out. */
export interface Stored {
  /** The ids of the events that the accounts have applied, and of the notes that they have sent to the ledgers. */
  readonly events: readonly string[];
  readonly notes: readonly string[];
  readonly tasks: Readonly<Record<string, StoredTask>>;
  readonly runs: Readonly<Record<string, Outcome>>;
  readonly waiting: readonly WaitingActor[];
  /** The ids in the table of commits. */
  readonly committed: readonly string[];
  /** Null without PostgreSQL. */
  readonly effects: readonly Effect[] | null;
  /** The tasks that the root counts in the backlog, and the rows of the backlog and its inbox. */
  readonly backlog: { readonly counted: number; readonly rows: number };
  /** Where the view `tasks` disagrees with the API. Absent without PostgreSQL. */
  readonly viewDifferences?: readonly string[];
  readonly imports?: Stored["tasks"];
  /** The runs whose signal was committed. */
  readonly approvals?: Stored["runs"];
  /** Absent if no survey was created. */
  readonly surveys?: { readonly tasks: Stored["tasks"]; readonly withCheckpoints: readonly string[] };
}

/** A row that a step has written in the transaction that completed it. The table has no unique key. */
export interface Effect {
  readonly run: string;
  readonly step: string;
  readonly execution: string;
}

export function recordsOf<Type extends AppEvent["type"]>(
  records: readonly AppRecord[],
  type: Type,
): readonly RecordOf<Type>[] {
  return records.filter((record): record is RecordOf<Type> => record.type === type);
}

export function idsOf(records: readonly AppRecord[], type: "submitted" | "acknowledged", work: Work): string[] {
  return recordsOf(records, type).flatMap((record) => (record.work === work ? [record.id] : []));
}
