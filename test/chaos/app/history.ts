/** The records of one chaos run of an application, arranged for the rules. It knows nothing of the library. */
import { Calm, overlaps, type Span } from "./calm.js";
import { groupBy } from "./check.js";
import type { AppPlan, Release } from "./plan.js";
import { type AppEvent, type AppRecord, type RecordOf, recordsOf, type Stored, type TaskSpec } from "./records.js";

const GRACE_MIN_MS = 5_000;
/** How long before a record the timer that it stands for may have been set, in milliseconds. */
const TIMER_ERROR_MS = 500;

export interface Execution {
  readonly start: RecordOf<"started">;
  readonly end: RecordOf<"ended"> | undefined;
  readonly abort: RecordOf<"aborted"> | undefined;
  /** Without an end, it lasts as long as its process, or until it is certainly abandoned. */
  readonly span: Span;
  /** The earliest time of its timeout, and the earliest end of its grace period; infinite without a timeout. */
  readonly timeoutAtMs: number;
  readonly graceEndMs: number;
}

export interface Process {
  readonly id: string;
  readonly release: Release | null;
  readonly spawned: RecordOf<"spawned">;
  /** These times are infinite if they never came. */
  readonly readyMs: number;
  readonly stoppingMs: number;
  readonly goneMs: number;
}

export interface Task extends TaskSpec {
  readonly creating: RecordOf<"creating">;
  readonly created: RecordOf<"created"> | undefined;
  /** The record that proves to the caller that the task is stored: the answer to `create`, or to the commit. */
  readonly accepted: AppRecord | undefined;
  /** If the task was stored, then within this span. */
  readonly storedIn: Span;
  readonly executions: readonly Execution[];
  /** Whether the operator has tried to cancel it. */
  readonly isCancelled: boolean;
}

export interface Restore {
  readonly backup: Span;
  readonly records: readonly AppRecord[];
  readonly stored: Stored | undefined;
}

export class History {
  /** Those before the restore, which takes back a part of what they show. */
  readonly records: readonly AppRecord[];
  readonly restore: Restore | null;
  readonly plan: AppPlan;
  /** Undefined if the run stalled before its end. */
  readonly stored: Stored | undefined;
  readonly endMs: number;
  readonly calm: Calm;
  readonly processes: readonly Process[];
  readonly executions: readonly Execution[];
  /** Not among `executions`, because surveys have their own slots and their own rule. */
  readonly surveyExecutions: readonly Execution[];
  readonly tasks: readonly Task[];
  /** When the type that the operator pauses may have been paused. */
  readonly pauses: readonly Span[];
  readonly #byType = new Map<string, readonly AppRecord[]>();
  readonly #byWork: ReadonlyMap<string, readonly Execution[]>;

  constructor(all: readonly AppRecord[]) {
    const restoredMs = recordsOf(all, "restoring")[0]?.atMs ?? Infinity;
    const planned = recordsOf(all, "planned")[0];
    if (planned === undefined) throw new Error("the records have no plan");
    this.records = all.filter(({ atMs }) => atMs < restoredMs);
    this.restore = restoredMs === Infinity ? null : restoreOf(all, restoredMs);
    this.plan = planned.plan;
    this.stored = this.of("read")[0]?.stored;
    this.endMs = this.records.at(-1)?.atMs ?? 0;
    this.calm = new Calm(this.records, this.plan.failoverMs);
    this.processes = this.#readProcesses();
    const executions = this.#readExecutions();
    this.executions = executions.filter(({ start }) => start.isSurvey !== true);
    this.surveyExecutions = executions.filter(({ start }) => start.isSurvey === true);
    this.#byWork = groupBy(this.executions, ({ start }) => start.work);
    this.tasks = this.#readTasks();
    this.pauses = this.#readPauses();
  }

  of<Type extends AppEvent["type"]>(type: Type): readonly RecordOf<Type>[] {
    if (!this.#byType.has(type)) this.#byType.set(type, recordsOf(this.records, type));
    return this.#byType.get(type) as readonly RecordOf<Type>[];
  }

  /** Returns the executions of a task or a visit, in the order of their starts. */
  executionsOf(work: string): readonly Execution[] {
    return this.#byWork.get(work) ?? [];
  }

  /** Returns the workers that ran at some time in the span. */
  workersIn(span: Span): Process[] {
    return this.processes.filter((each) => each.release !== null && overlaps([each.spawned.atMs, each.goneMs], span));
  }

  #readProcesses(): Process[] {
    const timeOf = (type: "ready" | "stopping" | "gone", id: string): number =>
      this.of(type).find(({ replica }) => replica === id)?.atMs ?? Infinity;
    return this.of("spawned").map((spawned) => {
      const { replica: id, release } = spawned;
      const times = { readyMs: timeOf("ready", id), stoppingMs: timeOf("stopping", id), goneMs: timeOf("gone", id) };
      return { id, release, spawned, ...times };
    });
  }

  #readExecutions(): Execution[] {
    const ends = indexBy(this.of("ended"), ({ execution }) => execution);
    const aborts = indexBy(this.of("aborted"), ({ execution }) => execution);
    const specs = indexBy(this.of("creating"), ({ spec }) => spec.work);
    return this.of("started").map((start) => {
      const [end, abort] = [ends.get(start.execution), aborts.get(start.execution)];
      const process = this.processes.find(({ id }) => id === start.process);
      const timeoutMs = start.timeoutMs ?? specs.get(start.work)?.spec.timeoutMs ?? Infinity;
      const timeoutAtMs = earliestStartMs(start, process) + timeoutMs;
      const graceMs = Math.max(GRACE_MIN_MS, timeoutMs);
      const graceEndMs = Math.min(timeoutAtMs, (abort?.atMs ?? Infinity) - TIMER_ERROR_MS) + graceMs;
      const dueMs = Math.max(start.atMs + timeoutMs, abort?.atMs ?? 0) + graceMs;
      // A fault delays timers.
      const abandonedMs = this.calm.covers([start.atMs, dueMs]) ? dueMs : dueMs + graceMs;
      const toMs = end?.atMs ?? Math.min(process?.goneMs ?? Infinity, abandonedMs);
      return { start, end, abort, span: [start.atMs, toMs], timeoutAtMs, graceEndMs };
    });
  }

  #readTasks(): Task[] {
    const answers = indexBy(this.of("created"), ({ work }) => work);
    const commitCalls = indexBy(this.of("committing"), ({ id }) => id);
    const commits = indexBy(this.of("committed"), ({ id }) => id);
    const cancelled = new Set(
      this.of("operating").flatMap((each) => (each.action === "cancelTask" ? each.target : [])),
    );
    return this.of("creating").map((creating) => {
      const { work, inTransaction = false } = creating.spec;
      const created = answers.get(work);
      const accepted = inTransaction ? commits.get(work) : created;
      const storedIn: Span = [(commitCalls.get(work) ?? creating).atMs, accepted?.atMs ?? Infinity];
      const isCancelled = cancelled.has(created?.id ?? work);
      return {
        ...creating.spec,
        creating,
        created,
        accepted,
        storedIn,
        executions: this.executionsOf(work),
        isCancelled,
      };
    });
  }

  #readPauses(): Span[] {
    const resumes = this.of("operated").filter(({ action }) => action === "resumeType");
    return this.of("operating")
      .filter(({ action }) => action === "pauseType")
      .map(({ atMs }) => [atMs, resumes.find(({ calledMs }) => calledMs > atMs)?.atMs ?? Infinity]);
  }
}

/** A replica holds its first handlers back until it has started, while their timeouts run. */
function earliestStartMs({ atMs }: Execution["start"], process: Process | undefined): number {
  const wasHeldBack = process !== undefined && atMs < process.readyMs + TIMER_ERROR_MS;
  return (wasHeldBack ? process.spawned.atMs : atMs) - TIMER_ERROR_MS;
}

function restoreOf(all: readonly AppRecord[], restoredMs: number): Restore {
  const records = all.filter(({ atMs }) => atMs >= restoredMs);
  const backup: Span = [recordsOf(all, "backingUp")[0]?.atMs ?? 0, recordsOf(all, "backedUp")[0]?.atMs ?? Infinity];
  return { backup, records, stored: recordsOf(records, "read")[0]?.stored };
}

/** Keeps the first item of each key. */
export function indexBy<Item, Key>(items: readonly Item[], keyOf: (item: Item) => Key): Map<Key, Item> {
  return new Map(items.toReversed().map((item) => [keyOf(item), item]));
}
