/** Tasks for whoever is in the tree: the board at its root finds the workers. */
import type { Capabilities } from "../../../machines/tasks/fitting.js";
import type {
  TaskDescription,
  TaskNotice,
  TasksStats,
  TaskSummary,
  TrailEntry,
  WorkerDescription,
} from "../../../machines/tasks/requests.js";
import type { TaskState } from "../../../machines/tasks/task.js";
import { InvalidOptionError } from "../../errors.js";
import { callable, known, list, positiveInteger, record } from "../../option-checks.js";
import type { Node } from "../../node/node.js";
import { codeOf } from "../../mishaps.js";
import { clientOf, type ServiceClient } from "../client/client.js";
import { FollowedTasks } from "./followed-tasks.js";
import { text } from "../client/request-checks.js";
import { askBoard, proposeTask, TASKS } from "./task-board.js";
import { type TaskOptions, toCapabilities, toWish } from "./task-options.js";
import { checkTrail, TaskTrail, type TrailOptions } from "./task-trail.js";
import { type TaskHandler, type TaskWorker, WorkerOfNode } from "./task-worker.js";
import type { UsedLease } from "../client/used-lease.js";

export interface WorkOptions {
  /** Names it in the tree; a later one of the same node with this id replaces it. @default the node's path */
  readonly id?: string;
  /** What it has: labels, or values by label: `{ gpu: true, memory: 16 }`. @default nothing */
  readonly capabilities?: Capabilities | readonly string[];
  /** How much it does at a time. @default 1 */
  readonly slots?: number;
  /** What it takes by hand, if it has no handlers. @default none */
  readonly types?: readonly string[];
  /** For people: seen by `workers`. */
  readonly metadata?: unknown;
}

/** A task as whoever created it sees it. */
export interface Task<Result = unknown> {
  readonly id: string;
  /** False if there was one with this id or idempotency key: this is that one. */
  readonly isNew: boolean;
  /** Why nobody in the tree can run it as things are; null if somebody can. It waits all the same. */
  readonly obstacle: string | null;
  /** What its handler returned. @throws TaskFailedError */
  readonly result: Promise<Result>;
}

export interface Tasks {
  /**
   * Makes this node a worker: the board gives it tasks whose type has a handler, as many at a time as it has slots. When its node ends in order, or its
   * process dies, what it had goes to others, and no attempt is counted.
   *
   * @throws RequestRefusedError (`FOREIGN_WORKER`, `TOO_MANY_WORKERS`), NotHostedError, InvalidOptionError
   * @example
   * ```ts
   * await tasks(node).work({ resize: async ({ input, signal }) => fetch(String(input), { signal }).then(({ status }) => status) });
   * ```
   */
  work(handlers: Readonly<Record<string, TaskHandler>>, options?: WorkOptions): Promise<TaskWorker>;
  /**
   * Has something done by whichever worker can, and resolves once the board has it: from then on it is never lost.
   *
   * @throws RequestRefusedError (`TOO_LARGE`, `TOO_MANY_TASKS`), NotHostedError, InvalidOptionError
   * @example
   * ```ts
   * const { result } = await tasks(node).create({ type: "resize", input: "https://example.org/cat.png", needs: ["gpu"] });
   * console.log(await result);
   * ```
   */
  create<Result = unknown>(options: TaskOptions): Promise<Task<Result>>;
  /** As `create`, for one worker alone, who is to have room within `waitMs`, @default 10_000. @throws RequestRefusedError (`UNKNOWN_WORKER`, `NO_HANDLER`) */
  push<Result = unknown>(worker: string, options: TaskOptions): Promise<Task<Result>>;
  /** Ends it, wherever it is; a handler that runs it hears it by its signal. Gives the state in which the task is then: it may have ended before. */
  cancel(id: string, reason?: string): Promise<TaskState>;
  /** Completes a task by hand, wherever it is. Gives the state in which it is then: it may have ended before. @throws RequestRefusedError (`TOO_LARGE`) */
  resolve(id: string, result?: unknown): Promise<TaskState>;
  /** What the task returns, or has returned; for whoever did not create it. @throws TaskFailedError, RequestRefusedError (`UNKNOWN_TASK`) */
  result<Result = unknown>(id: string): Promise<Result>;
  /** Has one tried anew that is dead, cancelled or expired. */
  redrive(id: string): Promise<void>;
  /** How it stands, and why it does not go on. @throws RequestRefusedError (`UNKNOWN_TASK`) */
  explain(id: string): Promise<TaskDescription>;
  /** The oldest tasks that the board knows, at most `limit`. @default in any state, 100 */
  list(options?: { readonly state?: TaskState; readonly limit?: number }): Promise<readonly TaskSummary[]>;
  /** Who works, with what and how much. @default 100 */
  workers(options?: { readonly limit?: number }): Promise<readonly WorkerDescription[]>;
  /** How many tasks wait, run and have ended, and how much the workers have to do. */
  stats(): Promise<TasksStats>;
  /**
   * Who did what and when, oldest first: all that is kept, and with `isLive` what happens from then on.
   *
   * @throws InvalidOptionError, NotHostedError
   * @example
   * ```ts
   * for await (const entry of tasks(node).trail()) console.log(JSON.stringify(entry));
   * ```
   */
  trail(options?: TrailOptions): AsyncIterable<TrailEntry>;
}

const services = new WeakMap<ServiceClient, TasksOfNode>();

/** How long what is pushed waits for its worker. */
const PUSH_MS = 10_000;

/**
 * The tasks of the tree that a node is in; its root hosts them, see `hosting`.
 *
 * @example
 * ```ts
 * await tasks(node).work({ add: async ({ input }) => (input as number[]).reduce((sum, each) => sum + each, 0) });
 * const { result } = await tasks(node).create({ type: "add", input: [1, 2] });
 * console.log(await result); // 3
 * ```
 */
export function tasks(node: Node): Tasks {
  const client = clientOf(node);
  let service = services.get(client);
  if (service === undefined) services.set(client, (service = new TasksOfNode(client)));
  return service;
}

class TasksOfNode implements Tasks {
  readonly #client: ServiceClient;
  readonly #followed: FollowedTasks;
  readonly #workers = new Map<string, WorkerOfNode>();
  readonly #trail: TaskTrail;
  #created = 0;

  constructor(client: ServiceClient) {
    this.#client = client;
    this.#trail = new TaskTrail(client);
    this.#followed = new FollowedTasks(client);
    client.listen(TASKS, (content) => this.#told(content as TaskNotice));
  }

  async work(handlers: Readonly<Record<string, TaskHandler>>, options: WorkOptions = {}): Promise<TaskWorker> {
    known("options", options, ["id", "capabilities", "slots", "types", "metadata"]);
    for (const [type, handler] of Object.entries(record("handlers", handlers))) callable(`handlers.${type}`, handler);
    const handled = Object.keys(handlers);
    const types = list("types", options.types ?? handled);
    const isPulling = handled.length === 0;
    if (types.length === 0)
      throw new InvalidOptionError("handlers", handlers, "at least one, or `types` to take by hand");
    if (!isPulling && options.types !== undefined)
      throw new InvalidOptionError("types", types, "for workers without handlers");
    const { metadata } = options;
    const id = text("id", options.id ?? this.#client.node.path);
    const wish = {
      worker: id,
      types,
      isPulling,
      capabilities: toCapabilities(options.capabilities),
      slots: positiveInteger("slots", options.slots ?? 1),
      ...(metadata !== undefined && { metadata }),
    };
    const worker = new WorkerOfNode({ client: this.#client, followed: this.#followed, wish, handlers });
    this.#workers.set(id, worker);
    await worker.register();
    return worker;
  }

  create<Result>(options: TaskOptions): Promise<Task<Result>> {
    return this.#create(options, null);
  }

  push<Result>(worker: string, options: TaskOptions): Promise<Task<Result>> {
    return this.#create({ waitMs: PUSH_MS, ...options }, text("worker", worker));
  }

  async cancel(id: string, reason = ""): Promise<TaskState> {
    const lease = await this.#client.lease();
    return (await proposeTask<"task.cancelled">(lease, { type: "task.cancel", id, reason })).state;
  }

  async resolve(id: string, result?: unknown): Promise<TaskState> {
    const value = result === undefined ? {} : { result };
    const lease = await this.#client.lease();
    return (await proposeTask<"task.resolved">(lease, { type: "task.resolve", id, ...value })).state;
  }

  async result<Result>(id: string): Promise<Result> {
    const lease = await this.#client.lease();
    const result = this.#followed.add(id, lease);
    await this.#followed.follow(id, lease).catch((error: unknown) => {
      // With its next lease this node follows it again.
      if (codeOf(error) !== "LEASE_LOST") this.#followed.fail(id, error);
    });
    return result as Promise<Result>;
  }

  async redrive(id: string): Promise<void> {
    await proposeTask(await this.#client.lease(), { type: "task.redrive", id });
  }

  async explain(id: string): Promise<TaskDescription> {
    return (await askBoard<"task.described">(this.#client, { type: "task.describe", id })).task;
  }

  async list({ state = null, limit = 100 }: { state?: TaskState | null; limit?: number } = {}) {
    return (await askBoard<"task.listed">(this.#client, { type: "task.list", state, limit })).tasks;
  }

  async workers({ limit = 100 } = {}): Promise<readonly WorkerDescription[]> {
    return (await askBoard<"worker.listed">(this.#client, { type: "worker.list", limit })).workers;
  }

  async stats(): Promise<TasksStats> {
    return (await askBoard<"task.counted">(this.#client, { type: "task.stats" })).stats;
  }

  trail(options: TrailOptions = {}): AsyncIterable<TrailEntry> {
    return this.#trail.read(checkTrail(options));
  }

  /** There was one already, by this id or another. */
  async #follow(id: string, present: string, lease: UsedLease): Promise<{ readonly result: Promise<unknown> }> {
    if (id !== present) this.#followed.forget(id);
    const result = this.#followed.add(present, lease);
    await this.#followed.follow(present, lease);
    return { result };
  }

  #told(notice: TaskNotice): void {
    if (notice.type === "task.ended") this.#followed.ended(notice);
    else if (notice.type === "trail.grown") this.#trail.grown();
    else
      this.#workers.get(notice.type === "task.assigned" ? notice.assignment.worker : notice.worker)?.notified(notice);
  }

  /** Named by the client, the same task is created once, whatever becomes of its lease. */
  async #create<Result>(options: TaskOptions, worker: string | null): Promise<Task<Result>> {
    let wish = toWish(options, "-", worker);
    for (;;) {
      const lease = await this.#client.lease();
      if (wish.id === "-") wish = { ...wish, id: `${lease.name}.${++this.#created}` };
      const { id } = wish;
      const result = this.#followed.add(id, lease);
      try {
        const created = await proposeTask<"task.created">(lease, { type: "task.create", task: wish });
        const { isNew, obstacle } = created;
        const followed = isNew ? { result } : await this.#follow(id, created.id, lease);
        return { id: created.id, isNew, obstacle, result: followed.result as Promise<Result> };
      } catch (error) {
        if (codeOf(error) === "LEASE_LOST") continue;
        this.#followed.fail(id, error);
        throw error;
      }
    }
  }
}
