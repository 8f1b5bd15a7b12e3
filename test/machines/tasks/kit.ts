/** Short ways to say what workers and tasks do. A worker `a` belongs to the client `a`, `a2` too. */
import { Board, type BoardContext, type Worker } from "../../../machines/tasks/board.js";
import type { TaskDescription } from "../../../machines/tasks/reading/descriptions.js";
import type {
  Assignment,
  TaskAnswer,
  TaskNotice,
  TaskRequest,
  TasksOptions,
  TaskWish,
  WorkerWish,
} from "../../../machines/tasks/requests.js";
import {
  type ClaimRow,
  type LoadRow,
  type Task,
  type TaskRow,
  toClaim,
  toLoad,
  toTask,
} from "../../../machines/tasks/rows.js";
import { fullNotice } from "../../../machines/tasks/reading/short-forms.js";
import { createTasks } from "../../../machines/tasks/tasks.js";
import { LogHost } from "../log-host.js";

const TASK = { type: "t", attemptsMax: 2, backoffMs: 10 };

export class TaskBoard extends LogHost<TaskRequest, TaskAnswer, TaskNotice> {
  constructor(options: TasksOptions = {}) {
    super(createTasks(options));
  }

  register(worker: string, wish: Partial<WorkerWish> = {}): TaskAnswer | string {
    const { types = ["t"], capabilities = {}, slots = 1, isPulling = false } = wish;
    const link = wish.link !== undefined && { link: wish.link };
    return this.ask(clientOf(worker), {
      type: "worker.register",
      ...link,
      worker,
      types,
      capabilities,
      slots,
      isPulling,
    });
  }

  create(id: string, wish: Partial<TaskWish> = {}, lease = "boss"): TaskAnswer | string {
    return this.ask(lease, { type: "task.create", task: { ...TASK, id, ...wish } });
  }

  pause(taskType: string): TaskAnswer | string {
    return this.ask("boss", { type: "type.pause", taskType, reason: "" });
  }

  resume(taskType: string): TaskAnswer | string {
    return this.ask("boss", { type: "type.resume", taskType });
  }

  override told(lease: string): readonly TaskNotice[] {
    return super.told(lease).flatMap((notice) => (notice.type === "batch" ? notice.notices.map(fullNotice) : notice));
  }

  /** What the worker has just been given. */
  given(worker: string): readonly Assignment[] {
    const told = this.told(clientOf(worker));
    return told.flatMap((notice) => (notice.type === "task.assigned" ? notice.assignment : []));
  }

  complete(worker: string, token: number, result?: unknown): TaskAnswer | string {
    const value = result === undefined ? {} : { result };
    return this.ask(clientOf(worker), { type: "task.complete", token, ...value });
  }

  fail(worker: string, token: number, isFinal = false): TaskAnswer | string {
    const error = { message: "no paper" };
    return this.ask(clientOf(worker), { type: "task.fail", token, error, isFinal });
  }

  /** Has something stop whoever has the claim; `id` is the task that is to remove it. */
  block(worker: string, token: number, id: string, wish: Partial<TaskWish> = {}): TaskAnswer | string {
    const message = "no compiler";
    const task = { ...TASK, id, ...wish };
    return this.ask(clientOf(worker), { type: "task.block", token, task, message });
  }

  /** What was done, as `task.created one`. */
  trail(after = 0, what = ""): readonly string[] {
    const answer = this.ask("", { type: "trail.read", after, what, limit: 1_000, isWaiting: false });
    if (typeof answer === "string" || answer.type !== "trail.entries") throw new Error("no trail");
    return answer.entries.map((entry) => `${entry.what} ${entry.task ?? entry.worker}`);
  }

  describe(id: string): TaskDescription {
    const answer = this.ask("", { type: "task.describe", id });
    if (typeof answer === "string" || answer.type !== "task.described") throw new Error(`no description of ${id}`);
    return answer.task;
  }

  /** `running a`, `waiting`. */
  see(id: string): string {
    const { state, worker } = this.describe(id);
    return state === "running" ? `${state} ${worker}` : state;
  }

  rows(table: string): readonly (readonly [key: string, row: unknown])[] {
    return Array.from(this.tables.entries(table));
  }

  /** Only to read. */
  get view(): Board {
    return new Board(this.tables, { facts: {} } as BoardContext);
  }

  get stands() {
    const { view } = this;
    return this.rows("tasks").map(([id]) => [id, view.stand(id)] as const);
  }

  get workers() {
    return this.rows("workers").map(([id, worker]) => {
      return { id, worker: worker as Worker, load: toLoad(this.tables.get("loads", id) as LoadRow) };
    });
  }

  get claims() {
    const leases = this.tables.names.filter((name) => name.startsWith("claims ")).map((name) => name.slice(7));
    return leases.flatMap((lease) =>
      this.rows(`claims ${lease}`).map(([token, row]) => toClaim(lease, Number(token), row as ClaimRow)),
    );
  }

  task(id: string): Task {
    return toTask(id, this.tables.get("tasks", id) as TaskRow);
  }
}

export function clientOf(worker: string): string {
  return worker.slice(0, 1);
}
