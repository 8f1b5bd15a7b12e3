/** What the board tells of itself. */
import type { StoredError } from "../../state/stored-error.js";
import type { Capabilities, Needs } from "../limits/fitting.js";
import type { TaskState } from "../task.js";

export interface TaskError extends StoredError {
  /** The delay before the next attempt in milliseconds, if the error, a later snooze or `reschedule` has set it. */
  readonly retryAfterMs?: number;
}

export interface TaskSummary {
  readonly id: string;
  readonly type: string;
  readonly state: TaskState;
  /** When it came into this state, milliseconds since 1970. */
  readonly sinceMs: number;
  /** Who runs it, or ran it last. */
  readonly worker: string | null;
  /** The durable actor that started it with `fromTask`. */
  readonly actor?: { readonly kind: string; readonly id: string };
  /**
   * Whether the actor or workflow step that started it still waits for it. If not, `redrive` needs `force`. Absent for
   * any other task.
   */
  readonly isAwaited?: boolean;
}

export interface TaskDescription extends TaskSummary {
  /** One sentence: why it is in this state, and what would change that. */
  readonly explanation: string;
  /** Why no worker in the tree can run it, while it waits for one; otherwise null. */
  readonly obstacle: string | null;
  readonly createdMs: number;
  /** When a delayed task is due, in milliseconds since 1970; null in any other state. */
  readonly dueMs: number | null;
  /** Present while it waits because its type is paused. */
  readonly isPaused?: true;
  /** Present while its handler still runs after a timeout or a cancellation. */
  readonly isHandlerRunning?: true;
  /** The node that created it, if known. */
  readonly by: string | null;
  readonly priority: number;
  /** The key with which it takes turns, if it has one. */
  readonly fairKey?: string;
  /** All its limits in the order in which it passes them, if it was created with `limits`. A rate limit has `perMs`. */
  readonly limits?: readonly { readonly key: string; readonly max: number; readonly perMs?: number }[];
  readonly cost: number;
  readonly needs: Needs;
  /** Failed ones. */
  readonly attempts: number;
  readonly attemptsMax: number;
  /** Attempts that ended with their worker. */
  readonly interruptions: number;
  readonly progress?: unknown;
  /** The names of its checkpoints, oldest first. Only `explain` gives them, and only if there are any. */
  readonly checkpoints?: readonly string[];
  /** The latest failures, oldest first. */
  readonly failures: readonly TaskFailure[];
}

export interface TaskFailure extends TaskError {
  readonly atMs: number;
  readonly worker: string;
}

export interface WorkerDescription {
  readonly id: string;
  /** Of its node, if known. */
  readonly path: string | null;
  readonly types: readonly string[];
  readonly capabilities: Capabilities;
  readonly metadata?: unknown;
  readonly slots: number;
  /** Slots in use. */
  readonly used: number;
  /** When it registered, milliseconds since 1970, and how long ago that is. It does so anew after a lost lease. */
  readonly sinceMs: number;
  readonly uptimeMs: number;
  readonly completed: number;
  readonly failed: number;
  /** `unreachable`: the tree takes its process for dead; `failing`: nothing but failures, three or more, since it completed something; `full`: no slot is free. */
  readonly health: "ready" | "full" | "failing" | "unreachable";
}

/** Waiting tasks that the same workers can run, and that are equally urgent. */
export interface TaskQueue {
  readonly type: string;
  readonly needs: Needs;
  readonly priority: number;
  /** How many tasks wait in it for a worker. */
  readonly waiting: number;
  /** How many further tasks like them are `limited`. Absent if there are none. */
  readonly limited?: number;
  /** The id of its first task, and since when that waits, milliseconds since 1970. */
  readonly next: string;
  readonly sinceMs: number;
  /** No worker in the tree can run its tasks, whatever is free. */
  readonly isUnrunnable: boolean;
  /** Its type is paused. */
  readonly isPaused: boolean;
  /** Why its first task waits. */
  readonly explanation: string;
}

export interface PausedType {
  readonly type: string;
  /** When it was paused, in milliseconds since 1970. */
  readonly sinceMs: number;
  /** The `by` that was given, and the node that asked. */
  readonly by: string;
  readonly reason: string;
}

/** How many attempts were handed to workers since the log began, and how long they had waited since they were due. */
export interface ClaimStats {
  readonly count: number;
  readonly meanWaitMs: number;
  readonly maxWaitMs: number;
}

/** A task that is to remove a blocker. Its input says what blocks whom. */
export interface HelpTask extends TaskSummary {
  readonly explanation: string;
  readonly input: unknown;
}

/** The board in numbers. */
export interface TasksStats {
  /** How many are in each state. */
  readonly tasks: Readonly<Record<TaskState, number>>;
  /** How many of the delayed, limited and waiting tasks are in the backlog. Absent if the root has no backlog. */
  readonly backlog?: number;
  /** Those that wait for a worker that is not there: no worker can run them. */
  readonly unrunnable: number;
  /** How long the oldest one has waited for a worker, milliseconds. */
  readonly longestWaitMs: number;
  readonly workers: number;
  /** Of all workers. */
  readonly slots: number;
  /** Slots in use. */
  readonly used: number;
  /** All claims. `lost` counts the calls of `claim(id)` that found the task taken or otherwise unavailable. */
  readonly claims: ClaimStats & { readonly lost: number };
  /** The claims of tasks that were pushed or assigned to a named worker. */
  readonly pushes: ClaimStats;
}

/** A rate limit that new tasks have raised, while older tasks still impose the old rate on them. */
export interface OldRate {
  readonly key: string;
  /** How many tasks wait for this key. */
  readonly waiting: number;
  /** Names both rates, and says what to do. */
  readonly reason: string;
}

export interface TasksHealth {
  readonly unfinished: number;
  readonly tasksMax: number;
  /** The tasks in the backlog, which `unfinished` does not count. Absent if the root has no backlog. */
  readonly backlog?: number;
  /** The tasks in a backlog that this root was not given, and so cannot reach. Absent if there are none. */
  readonly stranded?: number;
  /** The tasks that wait in order behind one that is beyond `keysMax` and cannot start. Absent if there are none. */
  readonly behindKeysMax?: number;
  /** The due tasks that stay in the backlog because the root's memory has no room for their type. Absent if none do. */
  readonly behindMemory?: { readonly waiting: number; readonly reason: string };
  /** How many tasks wait for a key with an old rate. */
  readonly behindOldRate: number;
  /** The few such keys for which the most tasks wait. */
  readonly oldRates: readonly OldRate[];
  /** The types of the tasks that have failed three times or more and are still retried. Absent if there are none. */
  readonly retrying?: readonly RetryingTasks[];
  /** The links that are not known to work, first those for which the most tasks wait. Absent if there are none. */
  readonly links?: readonly LinkHealth[];
}

export interface LinkHealth {
  readonly site: string;
  /** Whether this queue is the site's own. */
  readonly isOwn: boolean;
  /** `closed`: the site's process that had the link has ended. `unknown`: the link takes no type from head office. */
  readonly state: "down" | "rejected" | "closed" | "unknown";
  /** How many due tasks wait for it, with those in flight. */
  readonly waiting: number;
  /** Why it is rejected. */
  readonly problem?: string;
}

export interface RetryingTasks {
  readonly type: string;
  /** How many tasks of the type keep failing, among the latest 1,000 of all types. */
  readonly count: number;
  /** The task that has failed most often. */
  readonly id: string;
  readonly attempts: number;
}

/** One operation of the board's: who did what, and when. */
export interface TrailEntry {
  /** Grows by 1 from one to the next. */
  readonly number: number;
  readonly atMs: number;
  /** As `task.created`. `trail.lost` stands for entries that were forgotten before this reader came to them. */
  readonly what: string;
  /** The path of the node that asked for it; null for the board itself. */
  readonly by: string | null;
  readonly task?: string;
  readonly worker?: string;
  /** The task that is to remove what blocks `task`. */
  readonly blocker?: string;
  readonly message?: string;
  /** For `task.claimed`, how long the task had waited. For an entry that ends an attempt, the time since its claim. */
  readonly durationMs?: number;
}
