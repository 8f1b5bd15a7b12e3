/**
 * The workers of one call of `work`: one for the shared slots, and one for each type with slots of its own. The root
 * sees ordinary workers, so it keeps their slots apart. The first worker has the id of the call.
 */
import type { WorkerWish } from "../../../machines/tasks/requests.js";
import type { HostWaitOptions } from "../../coordination/client/client.js";
import type { ClaimedTask } from "./claimed-task.js";
import { ownSlotsOf } from "./own-slots.js";
import { reasonOf } from "../client/task-board.js";
import type { Crew, CrewMember } from "./task-crew.js";
import { taskName } from "../task-names.js";
import { type NextTaskOptions, type TaskHandler, type TaskWorker, WorkerOfNode } from "./task-worker.js";

type Handlers = Readonly<Record<string, TaskHandler>>;

/** By the first worker of each. */
const groups = new WeakMap<CrewMember, WorkerGroup>();

export class WorkerGroup implements TaskWorker {
  readonly id: string;
  readonly #crew: Crew;
  readonly #workers: readonly WorkerOfNode[];
  readonly #first: WorkerOfNode;

  constructor(crew: Crew, wish: WorkerWish, handlers: Handlers) {
    for (const check of crew.typeChecks) check(wish.types);
    this.id = wish.worker;
    this.#crew = crew;
    this.#workers = splitBySlots(wish, handlers).map((each) => new WorkerOfNode(crew, each, handlers));
    this.#first = this.#workers[0] as WorkerOfNode;
    groups.set(this.#first, this);
  }

  get running(): number {
    return this.#workers.reduce((sum, { running }) => sum + running, 0);
  }

  /** Registers all workers or none, in place of the node's group with the same id. */
  async begin(until?: AbortSignal): Promise<void> {
    const former = this.#crew.members.get(this.id);
    if (former !== undefined) void groups.get(former)?.close();
    try {
      await this.#each((worker) => worker.begin(until));
    } catch (error) {
      void this.close();
      throw error;
    }
  }

  finishOnStop(): void {
    for (const worker of this.#workers) worker.finishOnStop();
  }

  update(...args: Parameters<TaskWorker["update"]>): Promise<void> {
    return this.#each((worker) => worker.update(...args));
  }

  next(options?: NextTaskOptions): Promise<ClaimedTask> {
    return this.#first.next(options);
  }

  async claim(id: string, options?: NextTaskOptions): Promise<ClaimedTask | null> {
    for (const worker of this.#workers.slice(1)) {
      try {
        return await worker.claim(id, options);
      } catch (error) {
        if (reasonOf(error) !== "NOT_ABLE") throw error;
      }
    }
    return await this.#first.claim(id, options);
  }

  blocked(...args: Parameters<TaskWorker["blocked"]>): Promise<unknown> {
    return this.#first.blocked(...args);
  }

  close(wait?: HostWaitOptions): Promise<void> {
    return this.#each((worker) => worker.close(wait));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #each(act: (worker: WorkerOfNode) => Promise<void>): Promise<void> {
    await Promise.all(this.#workers.map(act));
  }
}

function splitBySlots(wish: WorkerWish, handlers: Handlers): readonly WorkerWish[] {
  if (wish.isPulling) return [wish];
  const shared: string[] = [];
  const own: WorkerWish[] = [];
  for (const [type, handler] of Object.entries(handlers)) {
    const slots = ownSlotsOf(handler);
    if (slots === undefined) shared.push(type);
    else own.push({ ...wish, types: [type], slots });
  }
  const all = shared.length === 0 ? own : [{ ...wish, types: shared }, ...own];
  return all.map((each, place) => (place === 0 ? each : withOwnId(each)));
}

function withOwnId(wish: WorkerWish): WorkerWish {
  return { ...wish, worker: taskName("id", `${wish.worker}:${wish.types[0]}`) };
}
