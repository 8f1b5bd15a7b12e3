/** Who is at work on what, as only a simulation can know it: checked whenever somebody begins. */
import type { RunningTask, TaskOptions } from "../../../src/services.js";
import { clientOf } from "../../../src/coordination/client/client.js";
import type { UsedLease } from "../../../src/coordination/client/used-lease.js";
import type { Leaf, Stage } from "../../coordination/simulation/stage.js";

export const SLOTS = 2;

/** By which a process's clock may run fast. */
export const CLOCK_RATE_MAX = 1.01;
/** Below the time after which isolation ends. */
const ALONE_MS = 25_000;
/** How long an attempt waits at least for an earlier handler of its task: the shortest grace period. */
const EARLIER_HANDLER_MS = 5_000;

interface Holder {
  readonly leaf: Leaf;
  readonly lease: UsedLease | null;
  readonly task: RunningTask;
  readonly options: TaskOptions;
  readonly startedMs: number;
  /** Its process has died twice while it ran. */
  readonly isSuspect: boolean;
}

/** Null when its node ends. */
export function leaseOf({ node }: Leaf): Promise<UsedLease | null> {
  return clientOf(node)
    .lease()
    .catch(() => null);
}

/** Whether the process may rely on what it holds. */
export function isSure({ leaf, lease }: Pick<Holder, "leaf" | "lease">): boolean {
  return leaf.host.isAlive && lease !== null && lease.state !== "lost";
}

export class Holders {
  readonly #stage: Stage;
  readonly #all = new Set<Holder>();
  /** When the handlers under the rate limit started. */
  readonly #starts: number[] = [];

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** `isRevocable`: the board may have taken it from a worker that has not heard so yet. Returns how to say that it has ended. */
  begin(holder: Holder, { isRevocable }: { readonly isRevocable: boolean }): () => void {
    const { leaf, task, options } = holder;
    const stage = this.#stage;
    stage.note(`${leaf.name} begins ${task.id} by ${task.token}`);
    this.#checkCopies(holder);
    const sure = [...this.#all.add(holder)].filter((each) => isSure(each) && !this.#isGivenUp(each));
    const owners = sure.filter((each) => each.task.id === task.id);
    if (owners.length > 1 && !isRevocable) stage.breaks(`${task.id} has ${owners.length} living tokens`);
    const agesMs = owners.filter((each) => each !== holder).map((each) => stage.nowMs - each.startedMs);
    if (agesMs.some((ageMs) => ageMs < EARLIER_HANDLER_MS / CLOCK_RATE_MAX))
      stage.breaks(`${task.id} starts again within the grace period of its handler`);
    const keyed = sure.filter((each) => each.options.limit?.key === options.limit?.key).length;
    if (keyed > (options.limit?.max ?? Infinity)) stage.breaks(`${keyed} run with the key ${options.limit?.key}`);
    const used = sure.reduce((sum, each) => sum + (each.leaf === leaf ? (each.options.cost ?? 1) : 0), 0);
    if (used > SLOTS) stage.breaks(`${leaf.name} uses ${used} of ${SLOTS} slots`);
    const beside = sure.filter((each) => each.leaf === leaf && stage.nowMs - each.startedMs < ALONE_MS);
    const suspect = beside.length > 1 ? beside.find((each) => each.isSuspect && !each.task.signal.aborted) : undefined;
    if (suspect !== undefined) stage.breaks(`${suspect.task.id} has killed two processes, and does not run alone`);
    if (options.rateLimit !== undefined) this.#checkRate(holder.startedMs, options.rateLimit);
    return () => this.#all.delete(holder);
  }

  /** Whether a stop has left the handler behind, or its timeout and its grace period have passed. */
  #isGivenUp({ lease, options, startedMs }: Holder): boolean {
    const { timeoutMs = Infinity } = options;
    const limitMs = timeoutMs + Math.max(timeoutMs, EARLIER_HANDLER_MS);
    return lease?.lastCall.aborted === true || (this.#stage.nowMs - startedMs) * CLOCK_RATE_MAX + 1 >= limitMs;
  }

  /** Holds also for a handler that has lost its lease or was revoked, until it counts as hung. */
  #checkCopies({ leaf, task, startedMs }: Holder): void {
    for (const other of this.#all) {
      const isCopy = other.leaf === leaf && other.task.id === task.id;
      if (isCopy && startedMs - other.startedMs < EARLIER_HANDLER_MS / CLOCK_RATE_MAX)
        this.#stage.breaks(`${leaf.name} runs two copies of ${task.id}`);
    }
  }

  #checkRate(startedMs: number, { max, perMs }: Required<TaskOptions>["rateLimit"]): void {
    this.#starts.push(startedMs);
    const count = this.#starts.filter((atMs) => Math.abs(startedMs - atMs) < perMs / CLOCK_RATE_MAX).length;
    if (count > max) this.#stage.breaks(`${count} handlers have started within ${perMs} ms`);
  }
}
