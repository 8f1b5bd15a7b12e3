/** Tasks for whoever is in the tree: the board at its root finds the workers. */
import type {
  TaskDescription,
  TaskQueue,
  TasksStats,
  TaskSummary,
  TrailEntry,
  WorkerDescription,
} from "../../../machines/tasks/descriptions.js";
import type { TaskNotice, TaskWish } from "../../../machines/tasks/requests.js";
import { fullNotice } from "../../../machines/tasks/short-forms.js";
import type { TaskState } from "../../../machines/tasks/task.js";
import { codeOf } from "../../mishaps.js";
import type { Endpoint } from "../../node/node.js";
import type { WaitOptions } from "../../node/wait.js";
import { callable, known, record } from "../../option-checks.js";
import { type HostWaitOptions, type ServiceClient, WAIT_OPTIONS } from "../client/client.js";
import { perHost, type ServiceOptions } from "../client/per-host.js";
import { text } from "../client/request-checks.js";
import type { AnswerTo, BoardLine } from "./board-line.js";
import { FollowedTasks } from "./followed-tasks.js";
import type { Blocker, OpenBlocker } from "./task-blockers.js";
import { RemoteBoard } from "./task-board.js";
import { Crew } from "./task-crew.js";
import { collect, type ListOptions, listTasks, type TaskListOptions } from "./task-lists.js";
import { fitsTask, taskName, type TaskOptions, toWish, toWorkerWish, type WorkOptions } from "./task-options.js";
import { checkTrail, TaskTrail, type TrailOptions } from "./task-trail.js";
import { packValue, shortText, unpackValue } from "./task-values.js";
import { TrailWitness, type Witness, type WitnessOptions, type WitnessSink } from "./task-witness.js";
import { type TaskHandler, type TaskWorker, WorkerOfNode } from "./task-worker.js";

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
   * While the tree has no root it waits, as long as `wait` says; after a WaitTimeoutError the task may still be created, so repeat it with the same `id`.
   *
   * @throws RequestRefusedError (`TOO_LARGE`, `TOO_MANY_TASKS`; by `ifUnrunnable` also `NO_HANDLER`, `UNKNOWN_CAPABILITY`, `NOT_ABLE`), NotHostedError, InvalidOptionError
   * @example
   * ```ts
   * const { result } = await tasks(node).create({ type: "resize", input: "https://example.org/cat.png", needs: ["gpu"] });
   * console.log(await result);
   * ```
   */
  create<Result = unknown>(options: TaskOptions, wait?: HostWaitOptions): Promise<Task<Result>>;
  /** As `create`, for one worker alone, who is to have room within `waitMs`, by default the host's `pushTimeoutMs`. @throws RequestRefusedError (`UNKNOWN_WORKER`, `NO_HANDLER`, `NOT_ABLE`) */
  push<Result = unknown>(worker: string, options: TaskOptions, wait?: HostWaitOptions): Promise<Task<Result>>;
  /** Ends it, wherever it is; a handler that runs it hears it by its signal. Gives the state in which the task is then: it may have ended before. */
  cancel(id: string, reason?: string): Promise<TaskState>;
  /** Completes a task by hand, wherever it is. Gives the state in which it is then: it may have ended before. @throws RequestRefusedError (`TOO_LARGE`) */
  resolve(id: string, result?: unknown): Promise<TaskState>;
  /** What the task returns, or has returned; from any node. `timeoutMs` and `signal` end the wait, not the task. @throws TaskFailedError, WaitTimeoutError, RequestRefusedError (`UNKNOWN_TASK`) */
  result<Result = unknown>(id: string, options?: WaitOptions): Promise<Result>;
  /** Has one tried anew that is dead, cancelled or expired. */
  redrive(id: string): Promise<void>;
  /** How it stands, and why it does not go on. @throws RequestRefusedError (`UNKNOWN_TASK`) */
  explain(id: string): Promise<TaskDescription>;
  /** The worker that has it now; null if none has. @throws RequestRefusedError (`UNKNOWN_TASK`) */
  owner(id: string): Promise<string | null>;
  /** Its input, and its result if it has completed. It does not wait. @throws RequestRefusedError (`UNKNOWN_TASK`) */
  values(id: string): Promise<{ readonly input: unknown; readonly result: unknown }>;
  /** The tasks that the board knows, oldest first. Those of one `state` past waiting come in the order in which they got under way, or ended. */
  list(options?: TaskListOptions): Promise<readonly TaskSummary[]>;
  /** The waiting tasks, counted by type and needs: first those that no worker can run, then the longest queues. */
  queues(options?: ListOptions): Promise<readonly TaskQueue[]>;
  /** What workers have reported to block them and nobody has removed yet, oldest first. */
  blockers(options?: ListOptions): Promise<readonly OpenBlocker[]>;
  /** Who works, with what and how much. */
  workers(options?: ListOptions): Promise<readonly WorkerDescription[]>;
  /** One worker's statistics and health; null if it is not registered. */
  worker(id: string): Promise<WorkerDescription | null>;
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
  /** The trail as JSON Lines, each with its line break: `writeFile` and `pipeline` take it as it is. */
  exportTrail(options?: TrailOptions): AsyncIterable<string>;
  /**
   * Hands every entry of the trail to a sink, at least once and in order, until it is closed or the node ends. The next witness of
   * the same name goes on where this one has got to, in whichever process.
   *
   * @throws InvalidOptionError, NotHostedError
   * @example
   * ```ts
   * await using audit = await tasks(node).witness((entries) => console.table(entries), { name: "audit" });
   * ```
   */
  witness(sink: WitnessSink, options?: WitnessOptions): Promise<Witness>;
}

const serviceOf = perHost((client) => new TasksOfNode(client));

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
export function tasks(node: Endpoint, options?: ServiceOptions): Tasks {
  return serviceOf(node, options);
}

class TasksOfNode implements Tasks {
  readonly #client: ServiceClient;
  readonly #board: RemoteBoard;
  readonly #followed: FollowedTasks;
  readonly #crew: Crew;
  readonly #trail: TaskTrail;

  constructor(client: ServiceClient) {
    this.#client = client;
    this.#board = new RemoteBoard(client, (line, notice) => this.#told(line, notice));
    this.#trail = new TaskTrail(this.#board);
    this.#followed = new FollowedTasks(this.#board);
    this.#crew = new Crew(this.#board, this.#followed);
  }

  async work(handlers: Readonly<Record<string, TaskHandler>>, options: WorkOptions = {}): Promise<TaskWorker> {
    const worker = new WorkerOfNode(this.#crew, toWorkerWish(handlers, options, this.#crew.freeId()), handlers);
    await worker.begin();
    return worker;
  }

  async create<Result>(options: TaskOptions, wait?: HostWaitOptions): Promise<Task<Result>> {
    return (await this.#createWithin(toWish(options), wait)) as Task<Result>;
  }

  async push<Result>(worker: string, options: TaskOptions, wait?: HostWaitOptions): Promise<Task<Result>> {
    return (await this.#createWithin({ ...toWish(options), worker: taskName("worker", worker) }, wait)) as Task<Result>;
  }

  async cancel(id: string, why = ""): Promise<TaskState> {
    const reason = why === "" ? why : shortText(text("reason", why));
    return (await this.#board.insist<"task.cancelled">({ type: "task.cancel", id: taskName("id", id), reason })).state;
  }

  async resolve(id: string, value?: unknown): Promise<TaskState> {
    const result = packValue("result", value);
    return (await this.#board.insist<"task.resolved">({ type: "task.resolve", id: taskName("id", id), result })).state;
  }

  async result<Result>(id: string, options: WaitOptions = {}): Promise<Result> {
    return (await this.#followed.waitFor(taskName("id", id), options)) as Result;
  }

  async redrive(id: string): Promise<void> {
    await (await this.#board.line()).propose({ type: "task.redrive", id: taskName("id", id) });
  }

  async explain(id: string): Promise<TaskDescription> {
    const { task } = await this.#board.ask<"task.described">({ type: "task.describe", id: taskName("id", id) });
    return task.progress === undefined ? task : { ...task, progress: unpackValue(task.progress) };
  }

  async owner(id: string): Promise<string | null> {
    const { state, worker } = await this.explain(id);
    return state === "running" ? worker : null;
  }

  async values(id: string) {
    taskName("id", id);
    const [input, result] = await Promise.all([this.#board.read(id, "input"), this.#board.read(id, "result")]);
    return { input, result };
  }

  list(options: TaskListOptions = {}): Promise<readonly TaskSummary[]> {
    return listTasks(this.#board, options);
  }

  queues(options: ListOptions = {}): Promise<readonly TaskQueue[]> {
    return collect(options, (page) => this.#board.ask<"queue.listed">({ type: "queue.list", ...page }));
  }

  async blockers(options: ListOptions = {}): Promise<readonly OpenBlocker[]> {
    const all = await collect(options, (page) => this.#board.ask<"blocker.listed">({ type: "blocker.list", ...page }));
    return all.map(({ input, ...help }) => Object.assign(unpackValue(input) as Blocker, { help }));
  }

  async workers(options: ListOptions = {}): Promise<readonly WorkerDescription[]> {
    const workers = await collect(options, (page) =>
      this.#board.ask<"worker.listed">({ type: "worker.list", ...page }),
    );
    return workers.map(withMetadata);
  }

  async worker(id: string): Promise<WorkerDescription | null> {
    const { worker } = await this.#board.ask<"worker.described">({
      type: "worker.describe",
      worker: taskName("id", id),
    });
    return worker === null ? null : withMetadata(worker);
  }

  async stats(): Promise<TasksStats> {
    return (await this.#board.ask<"task.counted">({ type: "task.stats" })).stats;
  }

  trail(options: TrailOptions = {}): AsyncIterable<TrailEntry> {
    return this.#trail.read(checkTrail(options), (entry) => entry);
  }

  exportTrail(options: TrailOptions = {}): AsyncIterable<string> {
    return this.#trail.read(checkTrail(options), (entry) => `${JSON.stringify(entry)}\n`);
  }

  async witness(sink: WitnessSink, options: WitnessOptions = {}): Promise<Witness> {
    known("options", record("options", options), ["name", "what"]);
    const { name = this.#board.path, what = "" } = options;
    checkTrail({ what });
    const port = {
      board: this.#board,
      trail: this.#trail,
      sink: callable("sink", sink),
      name: taskName("name", name),
      what,
    };
    const { last } = await this.#board.insist<"trail.confirmed">({ type: "trail.confirm", name, last: 0 });
    return new TrailWitness(port, last);
  }

  #told(line: BoardLine, notice: TaskNotice): void {
    if (notice.type === "task.ended") this.#followed.ended(notice);
    else if (notice.type === "task.assigned") this.#crew.assigned(line, notice.assignment);
    else if (notice.type === "task.revoked") this.#crew.revoked(notice.token, notice.message);
    else if (notice.type === "task.overdue" || notice.type === "worker.doubted") this.#board.answer(line, notice);
    else if (notice.type === "trail.grown") this.#trail.grown(notice);
    else if (notice.type === "worker.replaced") this.#crew.members.get(notice.worker)?.replaced();
    else for (const each of notice.notices) this.#told(line, fullNotice(each));
  }

  #createWithin(wish: TaskWish, wait: HostWaitOptions | undefined): Promise<Task> {
    if (wait === undefined) return this.#create(wish);
    known("wait", record("wait", wait), WAIT_OPTIONS);
    return this.#client.within(wait, () => this.#create(wish));
  }

  #create(wish: TaskWish): Promise<Task> {
    const { instruments, path } = this.#board;
    if (instruments === undefined) return this.#propose(wish);
    const activity = { kind: "taskCreation", name: wish.type, path, about: wish.id, meta: wish.meta ?? null } as const;
    return instruments.around(activity, (meta) =>
      this.#propose(meta !== null && fitsTask(meta) ? { ...wish, meta } : wish),
    );
  }

  /** Named by the client, the same task is created once, whatever becomes of its lease. */
  async #propose(wish: TaskWish): Promise<Task> {
    for (let task = wish; ;) {
      const line = await this.#board.line();
      if (task.id === "") task = { ...wish, id: line.newId() };
      const follower = this.#followed.add(task.id);
      let answer: AnswerTo<"task.created" | "task.known">;
      try {
        answer = await line.propose<"task.created" | "task.known">({ type: "task.create", task });
      } catch (error) {
        this.#followed.forget(follower);
        if (codeOf(error) === "LEASE_LOST") continue;
        throw error;
      }
      const { obstacle = null } = answer;
      if (answer.type === "task.known") {
        this.#followed.forget(follower);
        return { ...(await this.#follow(answer.id)), isNew: wish.id === "" && answer.id === task.id, obstacle };
      }
      this.#followed.confirm(follower, line, 0);
      return { id: task.id, isNew: true, obstacle, result: follower.result };
    }
  }

  async #follow(id: string): Promise<Pick<Task, "id" | "result">> {
    const follower = this.#followed.add(id);
    await this.#followed.follow(follower);
    return { id, result: follower.result };
  }
}

function withMetadata(worker: WorkerDescription): WorkerDescription {
  return worker.metadata === undefined ? worker : { ...worker, metadata: unpackValue(worker.metadata) };
}
