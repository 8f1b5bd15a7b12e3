/**
 * What clients of the workstreams ask and are told.
 *
 * What the machine cannot do itself (create a task, move files, delete keys of the store) is a chore. It gives each chore to one worker, and to
 * another if that one leaves, until it hears `chore.done`. Notices carry no values of users: those are read.
 */
import type { HandlerFailure } from "../state/handler-outcome.js";
import type { Refusal } from "../state/log-machine.js";
import type { Needs } from "../tasks/limits/fitting.js";
import type { FileConflict } from "./file-changes.js";
import type { WorkstreamState } from "./workstream.js";

export const CONVERGENCE_TYPES = ["barrier", "progressive", "checkpoint"] as const;
export const WORKSPACE_TYPES = ["isolated", "shared"] as const;
export const FILE_ACCESSES = ["exclusive_write", "shared_write", "read_only"] as const;
export const STATE_TYPES = ["centralized", "immutable"] as const;
export const GROUP_PROTOCOLS = ["registration", "heartbeat", "negotiation"] as const;
export const FALLBACKS = ["sequential", "fail"] as const;

/** The folder in a target in which groups keep their workspaces and unmerged files. */
export const OWN_FOLDER = ".workstreams";

/** Whole numbers by the name of the resource. */
export type Amounts = Readonly<Record<string, number>>;

export interface GroupSettings {
  /** When results and files come together: once all are there, as each is there, or at every checkpoint. @default "barrier" */
  readonly convergence: (typeof CONVERGENCE_TYPES)[number];
  /** From one checkpoint to the next, milliseconds. @default 300_000 */
  readonly checkpointIntervalMs: number;
  /** The directory that the streams change; all their workers must see it at this path. @default null: no files */
  readonly target: string | null;
  /**
   * What is neither copied nor merged, besides `.git` and `node_modules`. An entry with `/` or `*` is a `.gitignore`
   * pattern; any other entry is a literal name at any depth.
   *
   * A pattern can be an exception, such as `!keep*.log`.
   *
   * @default []
   */
  readonly ignore: readonly string[];
  /**
   * Also ignores what the target's `.gitignore` files list.
   *
   * That includes matching files that Git tracks.
   *
   * @default false
   */
  readonly gitignore?: boolean;
  /** Whether each stream works in a copy of the target, or all in the target itself. @default "isolated" */
  readonly workspace: (typeof WORKSPACE_TYPES)[number];
  /** A file has one writer; or any number, and the last one wins; or none. @default "exclusive_write" */
  readonly fileAccess: (typeof FILE_ACCESSES)[number];
  /** `immutable`: values are frozen, and only `update` makes a new version of a key. @default "centralized" */
  readonly state: (typeof STATE_TYPES)[number];
  /** How often a stream's `state.snapshot` is read again, in milliseconds. @default 300_000 */
  readonly syncIntervalMs: number;
  /** `registration`: streams may be added later. `heartbeat`: silence is noticed. `negotiation`: resources are queued for and counter-offered. @default all */
  readonly protocols: readonly (typeof GROUP_PROTOCOLS)[number][];
  /** What the streams of this group share, such as `{ licences: 2 }`. Goes before a worker's resource of the same name. @default {} */
  readonly resources: Amounts;
  /** Between automatic heartbeats, milliseconds; at most half of `timeoutMs`. @default 60_000, or a third of `timeoutMs` if that is less */
  readonly heartbeatIntervalMs: number;
  /** How long a stream may be silent, or keep others waiting without progress, until the guardian asks, milliseconds. @default 600_000 */
  readonly timeoutMs: number;
  /** How long a stream has to answer the guardian, and then to end, milliseconds. @default 30_000, or `timeoutMs` if that is less */
  readonly graceMs: number;
  /** A stream without progress for `timeoutMs` is stuck even if nobody waits for it. @default false */
  readonly requireProgress: boolean;
  /** How often a stream runs again after it threw or the guardian ended it. The loss of its worker does not count. @default 2 */
  readonly retriesMax: number;
  /** Before each retry, milliseconds. @default 1_000 */
  readonly retryDelayMs: number;
  /** After the last retry: the group runs one stream at a time and this one gets one more attempt; or it fails. @default "sequential" */
  readonly fallback: (typeof FALLBACKS)[number];
}

export function hasWorkspaces(settings: GroupSettings): settings is GroupSettings & { readonly target: string } {
  return settings.target !== null && settings.workspace === "isolated";
}

/** The origin that a group's id ends in: it is the same for all groups of one log. Empty if the id has none. */
export function originOf(group: string): string {
  return group.split("-")[1] ?? "";
}

export interface StreamWish {
  readonly id: string;
  readonly type: string;
  readonly needs: Needs;
  readonly dependencies: readonly string[];
  readonly input?: unknown;
}

/** Changed files that a stream has handed in; `changes` names their list on disk. */
export interface Delivery {
  readonly stream: string;
  readonly changes: string;
}

export type Chore =
  | {
      readonly kind: "run";
      readonly group: string;
      readonly stream: string;
      readonly type: string;
      readonly needs: Needs;
      readonly delayMs: number;
      /** The task is to be cancelled. */
      readonly isVoid: boolean;
    }
  | {
      readonly kind: "merge";
      readonly group: string;
      readonly settings: GroupSettings;
      readonly deliveries: readonly Delivery[];
    }
  /** All is merged: the group's workspaces are to go. */
  | { readonly kind: "tidy"; readonly group: string; readonly settings: GroupSettings }
  /** The group is forgotten: its shared state is to go, too, and whatever is left on disk. */
  | { readonly kind: "sweep"; readonly group: string; readonly settings: GroupSettings };

/** Resources of a machine; streams at workers with the same `name` share them. */
export interface Supply {
  readonly name: string;
  readonly amounts: Amounts;
  /** Those that the worker has for itself, under its own name. They go before the machine's. */
  readonly own?: Omit<Supply, "own">;
}

export type Wanted =
  | { readonly amounts: Amounts; readonly atLeast: Amounts }
  | { readonly file: string; readonly mode: "read" | "write" };

export interface Granted {
  readonly amounts: Amounts;
  readonly token: number;
}

export type AttemptEnd =
  | { readonly kind: "returned"; readonly result?: unknown; readonly changes: string | null }
  | (HandlerFailure & { readonly kind: "threw"; readonly isFinal: boolean })
  | { readonly kind: "stopped" };

export interface Letter {
  /** Null for all others. */
  readonly to: string | null;
  readonly body: unknown;
  readonly isDurable: boolean;
}

export interface WorkstreamMessage {
  /** Grows from one message to the next. */
  readonly number: number;
  /** The stream that sent it; null if it came through the group's handle. */
  readonly from: string | null;
  readonly body: unknown;
  readonly isDurable: boolean;
}

/** Why the guardian asks a stream. */
export interface GuardianQuery {
  readonly cause: "silence" | "stuck" | "deadlock";
  readonly message: string;
}

/** What an attempt starts from. */
export interface Briefing {
  readonly name: string;
  readonly settings: GroupSettings;
  readonly attempt: number;
  readonly dependencies: readonly string[];
  readonly input?: unknown;
  readonly partial?: unknown;
  /** Its own files and those of its dependencies that may not be in the target yet. */
  readonly deliveries: readonly Delivery[];
  /** The changed files that were saved with `partial`. */
  readonly saved: string | null;
  readonly isCheckpointDue: boolean;
  /** If the log is in memory, the process that has it: the group cannot outlive that process. */
  readonly logProcess?: string;
}

type OfGroup<Fields = unknown> = { readonly group: string } & Readonly<Fields>;
/** `token` is that of the task's claim. */
type OfAttempt<Fields = unknown> = { readonly token: number } & Readonly<Fields>;

/** Each request by its type: what is asked, and what is answered. */
interface Exchanges {
  /** The worker does chores for streams of these types; none takes that back. */
  "worker.attend": [{ readonly types: readonly string[] }, null];
  "chore.done": [
    { readonly id: string; readonly error: string | null; readonly conflicts: readonly FileConflict[] },
    null,
  ];
  "group.open": [
    {
      readonly name: string;
      readonly settings: GroupSettings;
      readonly streams: readonly StreamWish[] | null;
      /** A random id. The first one becomes the log's origin, which is part of the id of each group with workspaces. */
      readonly nonce?: string;
      /** Beside the settings, which must equal the stored ones when a group of release 0.5.0 is opened again. */
      readonly hasDefaultRetries: boolean;
    },
    OpenedGroup,
  ];
  "group.find": [{ readonly name: string }, OpenedGroup];
  "group.list": [unknown, readonly GroupSummary[]];
  "group.register": [OfGroup<{ streams: readonly StreamWish[] }>, null];
  /** The group may end as soon as the streams that it has have ended. */
  "group.seal": [OfGroup, null];
  "group.cancel": [OfGroup<{ reason: string; by?: string }>, null];
  "group.retryMerge": [OfGroup<{ lastWins: boolean }>, null];
  "group.remove": [OfGroup, null];
  /** Answers whether the counter is past `after`, or the group has ended; if not, `group.changed` is told when it is. */
  "group.wait": [OfGroup<{ counter: Counter; after: number }>, boolean];
  "group.describe": [OfGroup, GroupStatus];
  "group.contentions": [OfGroup, readonly Contention[]];
  "group.events": [OfGroup<{ after: number }>, { readonly events: readonly GroupEvent[]; readonly hasEnded: boolean }];
  "group.read": [OfGroup<{ stream: string; what: "result" | "partial" }>, { readonly value?: unknown }];
  "group.send": [OfGroup<Letter>, readonly string[]];
  /** Answers null if this task is not to run any more. */
  "stream.begin": [OfAttempt<{ task: string; supply: Supply }>, Briefing | null];
  "attempt.beat": [OfAttempt<{ status?: unknown; hasProgressed: boolean }>, null];
  /** `read` is the number of the last message that it has taken. Answers whether it is paused. */
  "attempt.save": [
    OfAttempt<{ partial?: unknown; changes: string | null; read: number; isCheckpoint: boolean }>,
    boolean,
  ];
  "attempt.end": [OfAttempt<{ end: AttemptEnd; status?: unknown }>, null];
  /** Answers null if it is queued. */
  "attempt.demand": [OfAttempt<{ id: number; wanted: Wanted }>, Granted | null];
  "attempt.release": [OfAttempt<{ id: number }>, null];
  "attempt.send": [OfAttempt<Letter>, readonly string[]];
  /** The message after `read`. If there is none and it `isWaiting`, `attempt.mailed` is told when there is. */
  "attempt.receive": [OfAttempt<{ read: number; isWaiting: boolean }>, WorkstreamMessage | null];
}

export type RequestType = keyof Exchanges;
export type FieldsOf<Type extends RequestType> = Exchanges[Type][0];
export type AnswerTo<Type extends RequestType> = Exchanges[Type][1];
export type WorkstreamRequest = { [Type in RequestType]: { readonly type: Type } & FieldsOf<Type> }[RequestType];
export type WorkstreamAnswer = AnswerTo<RequestType>;
export type Counter = "convergences" | "events";

export interface Refused {
  readonly refusal: Refusal;
}

export type AttemptNews =
  | { readonly type: "attempt.questioned"; readonly query: GuardianQuery }
  | { readonly type: "attempt.aborted"; readonly message: string }
  | { readonly type: "attempt.granted"; readonly id: number; readonly granted: Granted }
  | { readonly type: "attempt.mailed" | "checkpoint.due" | "checkpoint.passed" };

export type WorkstreamNotice =
  | { readonly type: "chore.given"; readonly id: string; readonly chore: Chore }
  | { readonly type: "group.changed"; readonly group: string }
  | (AttemptNews & { readonly token: number });

/** Of the names that users give, such as that of a group. */
export const NAME_LENGTH_MAX = 128;

export interface OpenedGroup {
  readonly id: string;
  readonly isNew: boolean;
  readonly settings: GroupSettings;
}

/** The unmerged files of a failed group. */
export interface KeptFiles {
  /** Where the files are, at the group's workers. */
  readonly folder: string;
  /** When `failedMs` ends, in milliseconds since 1970. A new group that needs the name or the place deletes them earlier. */
  readonly untilMs: number;
}

export interface GroupSummary {
  readonly name: string;
  readonly state: "running" | "converged" | "failed" | "cancelled";
  /** When it came into this state, milliseconds since 1970. */
  readonly sinceMs: number;
}

export interface GroupStatus extends GroupSummary {
  readonly convergence: GroupSettings["convergence"];
  /** How often it has converged so far. */
  readonly convergences: number;
  /** The guardian has fallen back to one stream at a time. */
  readonly isSequential: boolean;
  /** One sentence: what it waits for, or why it has ended. */
  readonly explanation: string;
  readonly streams: readonly WorkstreamStatus[];
  /** The first 100. */
  readonly conflicts: readonly FileConflict[];
  /** Present if the group has failed with unmerged files. */
  readonly keptFiles?: KeptFiles;
}

export interface WorkstreamStatus {
  readonly id: string;
  readonly state: WorkstreamState;
  /** When it came into this state, milliseconds since 1970. */
  readonly sinceMs: number;
  /** One sentence: why it is in this state. */
  readonly explanation: string;
  /** Attempts that threw, or that the guardian ended. */
  readonly failures: number;
  /** Its task on the board, while it has one. */
  readonly task: string | null;
  /** The path of the node that runs it. */
  readonly worker: string | null;
  /** When it was last heard, milliseconds since 1970. */
  readonly heardMs: number | null;
  /** What it reported last. */
  readonly status?: unknown;
  readonly hasPartial: boolean;
}

/** A file or resource that somebody waits for. */
export interface Contention {
  readonly resource: string;
  readonly holders: readonly Contender[];
  /** In the order in which they came. */
  readonly waiters: readonly Contender[];
}

export interface Contender {
  readonly group: string;
  readonly stream: string;
  readonly amount: number | "read" | "write";
  readonly sinceMs: number;
}

export interface GroupEvent {
  /** Counts from 1. */
  readonly number: number;
  readonly atMs: number;
  /** As `stream.began` or `guardian.hard`. */
  readonly what: string;
  readonly stream: string | null;
  readonly message: string;
}

export interface WorkstreamsOptions {
  /** Groups that are kept; the oldest ended one without unmerged files makes room for a new one. @default 1_000 */
  readonly groupsMax?: number;
  /** Streams of one group. @default 256 */
  readonly streamsMax?: number;
  /** The largest input, result, partial result or message. @default 65_536 */
  readonly valueBytesMax?: number;
  /** Messages that are kept for one stream. @default 1_000 */
  readonly messagesMax?: number;
  /** File locks and grants of resources that are held or waited for, in all groups. @default 2_000 */
  readonly grantsMax?: number;
  /** The latest events of a group that are kept. @default 1_000 */
  readonly eventsMax?: number;
  /** How long an ended group is kept with its results and shared state, milliseconds. @default 3_600_000 */
  readonly endedMs?: number;
  /** How long a failed group with unmerged files is kept, in milliseconds. @default 604_800_000, or `endedMs` if that is set */
  readonly failedMs?: number;
}

/** The statuses of all streams of a group fit into one answer. */
export const STATUS_BYTES_MAX = 1_024;

/** Begins the types of the tasks that run workstreams. */
export const WORKSTREAM_TYPE_PREFIX = "workstream:";
