/** The public interface of the task queue. */
import type {
  PausedType,
  TaskDescription,
  TaskQueue,
  TasksStats,
  TaskSummary,
  TrailEntry,
  WorkerDescription,
} from "../../machines/tasks/reading/descriptions.js";
import type { TaskState } from "../../machines/tasks/task.js";
import type { Given } from "../tree/node/options/operation.js";
import type { WaitOptions } from "../tree/node/wait.js";
import type { SqlSession } from "../base/postgres/session.js";
import type { HostWaitOptions } from "../coordination/client/client.js";
import type { OpenBlocker } from "./worker/task-blockers.js";
import type { DeclaredTask, DeclaredTaskOptions } from "./task-definition.js";
import type {
  BulkOptions,
  ListOptions,
  QueueListOptions,
  RedriveResult,
  TaskListOptions,
  TaskSelection,
} from "./creator/task-lists.js";
import type { TaskOptions, WorkOptions } from "./task-options.js";
import type { TrailOptions } from "./task-trail.js";
import type { Witness, WitnessOptions, WitnessSink } from "./task-witness.js";
import type { TaskHandler, TaskWorker } from "./worker/task-worker.js";

/** A task as its creator sees it. */
export interface Task<Result = unknown> {
  readonly id: string;
  /**
   * False if an existing task was returned: one with this id or idempotency key, or one that debounced this call.
   *
   * The existing task may be of another type, and `result` then rejects. Versions such as `mail` and `mail@2` count as
   * one type.
   */
  readonly isNew: boolean;
  /** Why no registered worker can run it; null if one can. The task waits all the same. */
  readonly obstacle: string | null;
  /** What its handler returned. @throws TaskFailedError, IdConflictError if a transaction has given the id of a task of another type */
  readonly result: Promise<Result>;
}

/** The option of `create` that joins your transaction. */
export interface InTransaction {
  /**
   * A transaction that you have begun in the backlog's database. The task exists only if you commit. Duplicates are
   * found after the commit, so `isNew` is always true. Not with `debounce` or `replace`. @default none
   */
  readonly transaction?: SqlSession | undefined;
}

/** What `get` returns. */
export interface TaskDetails<Input = unknown, Result = unknown> extends TaskDescription {
  readonly input: Input;
  /** Undefined unless the task has completed. */
  readonly result: Result | undefined;
}

/** Why an operation is requested, and by whom. Both appear in `explain` and in the trail. */
export interface TaskActionOptions extends HostWaitOptions {
  /** Why the operation is requested, as free text. */
  readonly reason?: string | undefined;
  /** The person or program that asks. The calling node's path is always recorded. */
  readonly by?: string | undefined;
}

export interface CancelTaskOptions extends TaskActionOptions {
  /** Cancels the task only if it is in this state. @default any */
  readonly ifState?: TaskState;
}

export interface RedriveOptions extends HostWaitOptions {
  /** Also retries a task that its actor or workflow step no longer waits for. Neither gets the result. @default false */
  readonly force?: boolean;
}

/** The new due time of a task. Give one of `delayMs` and `runAt`. */
export interface RescheduleOptions extends TaskActionOptions {
  /** How long from now until the task is due, in milliseconds. 0 runs it now. */
  readonly delayMs?: number | undefined;
  /** When the task is due, by the root's clock. A time in the past means now. */
  readonly runAt?: Date | number | undefined;
}

/** A task type, by its name or its declaration. */
type TaskType = string | DeclaredTask<never, unknown>;

/** While the tree has no root, every call waits for the next one. A last argument `{ timeoutMs, signal }` ends the wait. */
export interface Tasks {
  /**
   * Registers a worker, which runs tasks whose type has a handler, as many at a time as it has slots. If its node stops
   * or its process dies, its tasks go to other workers and no attempt is counted.
   *
   * @throws RequestRefusedError (`FOREIGN_WORKER`, `TOO_MANY_WORKERS`), NotHostedError, InvalidOptionError
   * @example
   * ```ts
   * await tasks(node).work({ resize: async ({ input, signal }) => fetch(String(input), { signal }).then(({ status }) => status) });
   * ```
   */
  work(
    handlers: Readonly<Record<string, TaskHandler>>,
    options?: WorkOptions,
    wait?: HostWaitOptions,
  ): Promise<TaskWorker>;
  /**
   * Enqueues a task of a declared type: see `task`. Resolves once the task is in the root's log.
   *
   * @throws IdConflictError if a task of another type has the `id` or the `idempotencyKey`
   */
  create<Input, Result>(
    declared: DeclaredTask<Input, Result>,
    input: Given<Input>,
    options?: DeclaredTaskOptions & InTransaction,
    wait?: HostWaitOptions,
  ): Promise<Task<Result>>;
  /** Enqueues a task of a declared type for one named worker. */
  push<Input, Result>(
    worker: string,
    declared: DeclaredTask<Input, Result>,
    input: Given<Input>,
    options?: DeclaredTaskOptions,
    wait?: HostWaitOptions,
  ): Promise<Task<Result>>;
  /**
   * Pushes an existing task to a named worker: only that worker runs it, once it is due and a slot is free. Null opens
   * the task to all workers again.
   *
   * The task keeps waiting if its worker leaves.
   *
   * @throws RequestRefusedError (`UNKNOWN_TASK`, `NOT_WAITING`, `UNKNOWN_WORKER`, `NO_HANDLER`, `NOT_ABLE`)
   */
  assign(id: string, worker: string | null, wait?: HostWaitOptions): Promise<void>;
  /**
   * Cancels a task, and aborts the signal of its handler if it is running. Returns the task's state afterwards, which
   * differs from `cancelled` if it had ended before. A string stands for `{ reason }`.
   */
  cancel(id: string, options?: CancelTaskOptions | string, wait?: HostWaitOptions): Promise<TaskState>;
  /**
   * Sets the due time of a `delayed` task: one that was created for later, is snoozed or waits for a retry. Resolves
   * with false, and changes nothing, if the task is in any other state or does not exist.
   *
   * @throws InvalidOptionError
   * @example
   * ```ts
   * await tasks(node).reschedule("reminder-7", { delayMs: 0 });
   * ```
   */
  reschedule(id: string, options: RescheduleOptions, wait?: HostWaitOptions): Promise<boolean>;
  /**
   * Makes a delayed task due now. If the task is running, its next `snooze` ends at once. Record what the task waits for
   * before you wake it. An ended or unknown task is ignored.
   */
  wake(id: string, wait?: HostWaitOptions): Promise<void>;
  /**
   * Deletes an ended task with its input, result, checkpoints and failures, and frees its id and idempotency key. Resolves with
   * whether the task existed. The audit log keeps its entries about the task until `trailMs` has passed.
   *
   * @throws RequestRefusedError (`NOT_ENDED`; `STILL_AWAITED` if an actor or a workflow step still waits for its result)
   */
  delete(id: string, options?: TaskActionOptions): Promise<boolean>;
  /** Cancels all unfinished tasks that match, and counts them. The selection must not be empty. Not atomic. */
  cancelMany(
    selection: TaskSelection,
    options?: TaskActionOptions & BulkOptions,
    wait?: HostWaitOptions,
  ): Promise<{ readonly count: number }>;
  /** Completes a task by hand. Returns its state afterwards: it may have ended before. @throws RequestRefusedError (`TOO_LARGE`) */
  resolve(id: string, result?: unknown, wait?: HostWaitOptions): Promise<TaskState>;
  /** Waits for the result of a task of a declared type. @throws IdConflictError if the task is of another type */
  result<Input, Result>(declared: DeclaredTask<Input, Result>, id: string, options?: WaitOptions): Promise<Result>;
  /**
   * Waits for a task's result, from any node. `timeoutMs` and `signal` end the wait, not the task.
   *
   * @throws TaskFailedError, WaitTimeoutError, RequestRefusedError (`UNKNOWN_TASK`)
   */
  result<Result = unknown>(id: string, options?: WaitOptions): Promise<Result>;
  /**
   * Retries a task that is dead, cancelled or expired, with all its attempts. A due time in the future stays.
   *
   * @throws RequestRefusedError (`NOT_ENDED`; `REPLACED` if a newer task has its `debounce` or `replace` key, or a schedule has replaced it;
   * `GIVEN_UP` if its actor or workflow step no longer waits for it; `TOO_LARGE` or `UNREADABLE_TASK` if it died because the root could not admit its row)
   */
  redrive(id: string, options?: RedriveOptions): Promise<void>;
  /**
   * Retries all tasks that match, and counts them. `state` is `dead` by default, or else `cancelled` or `expired`.
   * Skips and counts the tasks that `redrive` would reject, and those of the type `ft.completedLate` unless the filter names it.
   * Not atomic: if it throws, the tasks that it has reached stay redriven.
   *
   * @throws RequestRefusedError (`TOO_MANY_TASKS`)
   */
  redriveMany(
    selection?: TaskSelection & BulkOptions & HostWaitOptions,
    wait?: HostWaitOptions,
  ): Promise<RedriveResult>;
  /**
   * Stops assigning tasks of a type. Running handlers go on, and `create` still works. Returns false if it was paused.
   *
   * Its waiting tasks do not count against limits. Their `waitMs` keeps counting, so they can expire.
   */
  pause(type: TaskType, options?: TaskActionOptions, wait?: HostWaitOptions): Promise<boolean>;
  /** Assigns tasks of a type again. Returns false if it was not paused. */
  resume(type: TaskType, options?: Omit<TaskActionOptions, "reason">, wait?: HostWaitOptions): Promise<boolean>;
  /** Lists the paused task types. */
  paused(options?: ListOptions, wait?: HostWaitOptions): Promise<readonly PausedType[]>;
  /** Returns a task of a declared type with its input and result, or null if there is none of that type. */
  get<Input, Result>(
    declared: DeclaredTask<Input, Result>,
    id: string,
    wait?: HostWaitOptions,
  ): Promise<TaskDetails<Input, Result> | null>;
  /** Returns a task's description with its input and result, or null if there is no such task. */
  get(id: string, wait?: HostWaitOptions): Promise<TaskDetails | null>;
  /** Describes a task's state, and why it is in that state. @throws RequestRefusedError (`UNKNOWN_TASK`) */
  explain(id: string, wait?: HostWaitOptions): Promise<TaskDescription>;
  /** Returns the worker that is running a task, or null. @throws RequestRefusedError (`UNKNOWN_TASK`) */
  owner(id: string, wait?: HostWaitOptions): Promise<string | null>;
  /** Returns a task's input, and its result if it has completed. @throws RequestRefusedError (`UNKNOWN_TASK`) */
  values(id: string, wait?: HostWaitOptions): Promise<{ readonly input: unknown; readonly result: unknown }>;
  /**
   * Lists tasks in order of creation. With a `state` that has ended, the order is that of their ends.
   *
   * With a filter or a large `offset`, it may scan all tasks.
   */
  list(options?: TaskListOptions, wait?: HostWaitOptions): Promise<readonly TaskSummary[]>;
  /** Counts the waiting tasks by type and needs: first those that no worker can run, then the longest queues. */
  queues(options?: QueueListOptions, wait?: HostWaitOptions): Promise<readonly TaskQueue[]>;
  /** Lists the blockers that workers have reported and that are still open, oldest first. */
  blockers(options?: ListOptions, wait?: HostWaitOptions): Promise<readonly OpenBlocker[]>;
  /** Lists the registered workers, with their capabilities and load. */
  workers(options?: ListOptions, wait?: HostWaitOptions): Promise<readonly WorkerDescription[]>;
  /** Returns one worker's statistics and health, or null if it is not registered. */
  worker(id: string, wait?: HostWaitOptions): Promise<WorkerDescription | null>;
  /**
   * Returns the number of tasks in each state, the workers' load, and counts and latencies of claims and pushes. With
   * `type`, it counts only that type's tasks and the workers that handle it; `claims` and `pushes` still cover all types.
   *
   * `tasks` includes `backlog`. For tasks in the backlog, `longestWaitMs` is an upper estimate.
   */
  stats(
    options?: { readonly type?: string | DeclaredTask<never, unknown> } & HostWaitOptions,
    wait?: HostWaitOptions,
  ): Promise<TasksStats>;
  /**
   * Reads the audit log, oldest first: all entries that are kept, and with `isLive` new ones as they are written.
   *
   * @throws InvalidOptionError, NotHostedError
   * @example
   * ```ts
   * for await (const entry of tasks(node).trail()) console.log(JSON.stringify(entry));
   * ```
   */
  trail(options?: TrailOptions): AsyncIterable<TrailEntry>;
  /** Reads the audit log as JSON Lines, each with its line break: `writeFile` and `pipeline` take it as it is. */
  exportTrail(options?: TrailOptions): AsyncIterable<string>;
  /**
   * Hands every entry of the audit log to a sink, at least once and in order, until it is closed or the node ends. The
   * next witness of the same name continues where this one stopped, in any process.
   *
   * Use an entry's `number` to drop repeats. A slow sink never holds up the queue: it gets one entry `trail.lost` in
   * place of entries that were deleted before it read them.
   *
   * @throws InvalidOptionError, NotHostedError
   * @example
   * ```ts
   * await using audit = await tasks(node).witness((entries) => console.table(entries), { name: "audit" });
   * ```
   */
  witness(sink: WitnessSink, options?: WitnessOptions, wait?: HostWaitOptions): Promise<Witness>;
}

// The compiler tries a later declaration's overloads first, and reports the error of the last overload that it tried. So a
// wrong input is reported against the declared task, while `Parameters<Tasks["create"]>` still describes these overloads.
export interface Tasks {
  /**
   * Enqueues a task for any worker that can run it. Resolves once the task is in the root's log. After a
   * WaitTimeoutError the task may still be created, so repeat the call with the same `id`.
   *
   * @throws RequestRefusedError (`TOO_LARGE`, `TOO_MANY_TASKS`; with `ifUnrunnable` also `NO_HANDLER`,
   * `UNKNOWN_CAPABILITY`, `NOT_ABLE`), NotHostedError, InvalidOptionError
   * @example
   * ```ts
   * const { result } = await tasks(node).create({ type: "resize", input: "https://example.org/cat.png", needs: ["gpu"] });
   * console.log(await result);
   * ```
   */
  create<Result = unknown>(options: TaskOptions & InTransaction, wait?: HostWaitOptions): Promise<Task<Result>>;
  /**
   * Enqueues a task for one named worker. It expires unless that worker takes it within `waitMs`, by default the root's
   * `pushTimeoutMs`. @throws RequestRefusedError (`UNKNOWN_WORKER`, `NO_HANDLER`, `NOT_ABLE`)
   */
  push<Result = unknown>(worker: string, options: TaskOptions, wait?: HostWaitOptions): Promise<Task<Result>>;
}
