/** Connects a shard to the root's task queue, which holds the tasks of the shard's actors. */
import type {
  EnqueuedTask,
  HeldSender,
  HeldTaskResult,
  HeldTaskStart,
  TaskWish,
} from "../../../machines/tasks/requests.js";
import { RequestRefusedError, TaskFailedError } from "../../base/errors.js";
import type { Endpoint } from "../../node-api/node.js";
import { instrumentsOf } from "../../tree/node/core/endpoint-core.js";
import type { Measured } from "../../tree/node/options/instruments.js";
import type { HeldTasks } from "../../tasks/creator/held-tasks.js";
import { fitsTask } from "../../tasks/task-options.js";
import { unpackValue } from "../../tasks/client/task-values.js";
import { heldTasksOf } from "../../tasks/tasks.js";
import type { HandoffStatus } from "../kind/views.js";
import type {
  HandoffChannel,
  HandoffEnd,
  HandoffHolder,
  HandoffOutcome,
  HandoffResult,
  HandoffStart,
  StartsAhead,
  TaskEnqueue,
} from "../shard/handoffs/handoff-port.js";

export class TaskChannel implements HandoffChannel {
  readonly #node: Endpoint;
  readonly #kind: string;
  readonly #holder: HandoffHolder;
  readonly #tasks: HeldTasks;
  /** The spans of the starts that the root has not confirmed, so that a start which is sent again has only one. */
  readonly #spans = new Map<string, Measured>();
  /** The last sequence numbers that a root has confirmed. */
  readonly #confirmed = { starts: 0, ends: 0, enqueues: 0 };

  constructor(node: Endpoint, kind: string, holder: HandoffHolder) {
    this.#node = node;
    this.#kind = kind;
    this.#holder = holder;
    this.#tasks = heldTasksOf(node);
  }

  async start(starts: readonly HandoffStart[], signal: AbortSignal): Promise<number> {
    const requests = starts.map((start) => this.#requestOf(start, this.#spanOf(start)));
    const through = await this.#send("starts", (sender) => this.#tasks.start(sender, requests, signal));
    this.#endSpans(starts, through);
    return through;
  }

  startAhead(starts: readonly HandoffStart[], signal: AbortSignal): Promise<StartsAhead> {
    const requests = starts.map((start) => this.#requestOf(start, undefined));
    return this.#tasks.startAhead(this.#holder.source, requests, signal);
  }

  async enqueue(tasks: readonly TaskEnqueue[], signal: AbortSignal): Promise<number> {
    const requests = tasks.map((task) => enqueuedOf(task, this.#spanOf(task)));
    const through = await this.#send("enqueues", (sender) => this.#tasks.enqueue(sender, requests, signal));
    this.#endSpans(tasks, through);
    return through;
  }

  enqueueAhead(tasks: readonly TaskEnqueue[], signal: AbortSignal): Promise<StartsAhead> {
    const requests = tasks.map((task) => enqueuedOf(task, undefined));
    return this.#tasks.enqueueAhead(this.#holder.source, requests, signal);
  }

  end(ends: readonly HandoffEnd[], signal: AbortSignal): Promise<number> {
    const requests = ends.map(({ sequence, id, isCancel }) => ({ sequence, task: id, isCancel }));
    return this.#send("ends", (sender) => this.#tasks.end(sender, requests, signal));
  }

  watch(signal: AbortSignal): void {
    const holder = this.#holder;
    const listener = {
      results: (results: readonly HeldTaskResult[]) => holder.offer(results.map(toResult)),
      caughtUp: () => holder.caughtUp(),
      lastStarted: () => this.#confirmed.starts,
      started: (through: number) => void (this.#confirmed.starts = Math.max(this.#confirmed.starts, through)),
      lost: () => holder.lost(),
      failed: (error: unknown) => holder.failed(error),
    };
    this.#tasks.watch(holder.source, listener, signal);
  }

  repeat(id: string): void {
    this.#tasks.repeat(this.#holder.source, id);
  }

  async results(ids: readonly string[]): Promise<readonly HandoffResult[]> {
    return (await this.#tasks.look(ids)).results.map(toResult);
  }

  async missing(ids: readonly string[]): Promise<readonly string[]> {
    return (await this.#tasks.look(ids)).missing;
  }

  retry(id: string, signal: AbortSignal): Promise<void> {
    return this.#tasks.redrive(id, signal);
  }

  async describe(id: string, signal: AbortSignal): Promise<HandoffStatus | null> {
    const task = await this.#tasks.describe(id, signal);
    if (task === null) return null;
    const { state, attempts, attemptsMax, explanation } = task;
    const hasFailed = state === "dead" || state === "cancelled" || state === "expired";
    const isBlocked = hasFailed || task.obstacle !== null || task.isPaused === true;
    const failure = state === "dead" ? undefined : task.failures.at(-1);
    const lastError = failure === undefined || attempts === 0 ? "" : `; the last error was: ${failure.message}`;
    return { state, attempts, attemptsMax, isBlocked, explanation: explanation + lastError };
  }

  async #send(queue: "starts" | "ends" | "enqueues", send: (sender: HeldSender) => Promise<number>): Promise<number> {
    const confirmed = this.#confirmed[queue];
    const through = await send({ source: this.#holder.source, confirmed });
    if (through < confirmed) this.#holder.lost();
    this.#confirmed[queue] = Math.max(this.#confirmed[queue], through);
    return through;
  }

  #requestOf(start: HandoffStart, span: Measured | undefined): HeldTaskStart {
    const { sequence, id, actor } = start;
    return { sequence, task: { ...tracedWish(start, span), id, actor: { kind: this.#kind, id: actor } } };
  }

  #endSpans(starts: readonly HandoffStart[], through: number): void {
    for (const { sequence, id } of starts) {
      if (sequence > through) break;
      this.#spans.get(id)?.end({ status: "completed" });
      this.#spans.delete(id);
    }
  }

  #spanOf({ id, meta, prepared }: HandoffStart): Measured | undefined {
    const activity = {
      kind: "taskCreation",
      name: (prepared as TaskWish).type,
      path: this.#node.path,
      about: id,
      meta: meta ?? null,
    } as const;
    const span = this.#spans.get(id) ?? instrumentsOf(this.#node)?.begin(activity);
    if (span !== undefined) this.#spans.set(id, span);
    return span;
  }
}

function enqueuedOf(enqueue: TaskEnqueue, span: Measured | undefined): EnqueuedTask {
  const { sequence, id, atMs } = enqueue;
  return { sequence, id, atMs, task: tracedWish(enqueue, span) };
}

function tracedWish(start: HandoffStart, span: Measured | undefined): TaskWish {
  const wish = start.prepared as TaskWish;
  const trace = span?.meta ?? start.meta;
  const meta = trace && { ...trace, ...wish.meta };
  return meta !== undefined && fitsTask(meta) ? { ...wish, meta } : wish;
}

function toResult({ task, actor, meta, outcome, endedMs: endedAtMs }: HeldTaskResult): HandoffResult {
  return {
    id: task,
    actor,
    outcome: outcomeOf(outcome),
    meta: meta ?? undefined,
    endedAtMs,
    remedy: remedyOf(outcome),
  };
}

/** A task that exists keeps its id, which its handler may use as an idempotency key. */
function remedyOf(end: HeldTaskResult["outcome"]): HandoffResult["remedy"] {
  if ("refusal" in end) return "replace";
  return end.state === "cancelled" || end.state === "expired" ? "retry" : undefined;
}

function outcomeOf(end: HeldTaskResult["outcome"]): HandoffOutcome {
  if ("refusal" in end) return { error: new RequestRefusedError(end.refusal) };
  return end.state === "completed" ? { output: unpackValue(end.result) } : { error: new TaskFailedError(end) };
}
