/** Tasks of all sorts, the handlers that run them, and what must be true of each in the end. */
import { codeOf } from "../../../../src/mishaps.js";
import {
  type RunningTask,
  type Task,
  type TaskDescription,
  type TaskOptions,
  tasks,
} from "../../../../src/services.js";
import { type Leaf, pick, type Stage } from "../../simulation/stage.js";
import { Holders, isSure, leaseOf, SLOTS } from "./holders.js";

interface Job {
  readonly creator: Leaf;
  readonly options: TaskOptions;
  /** An endless one runs until its signal aborts. */
  readonly kind: "plain" | "flaky" | "endless" | "blocked" | "cancelled";
  readonly dueMs: number;
  /** Tokens of the attempts that returned. */
  readonly returned: Set<unknown>;
  thrown: number;
  id: string | null;
  /** What its creator has heard of its end. */
  heard: unknown;
}

const SORTS: readonly Partial<TaskOptions>[] = [
  { limit: { key: "one", max: 1 } },
  { limit: { key: "two", max: 2 }, priority: 3 },
  { cost: 2 },
  { needs: { at: "shop.l0" } },
  { prefers: { at: "shop.l1" }, waitMs: 1_500 },
  { delayMs: 4_000 },
  { needs: ["nobody"] },
];

/** By which the clocks of two hosts may differ. */
const SKEW_MS = 2_500;
const ENDS: ReadonlySet<string> = new Set(["completed", "dead", "cancelled", "expired"]);

export class Jobs {
  readonly #stage: Stage;
  readonly #holders: Holders;
  readonly #jobs: Job[] = [];

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#holders = new Holders(stage);
  }

  async work(leaf: Leaf): Promise<void> {
    const { node } = leaf;
    await Promise.all([
      tasks(node).work(
        { job: (task) => this.#handle(leaf, task) },
        { slots: SLOTS, prefetch: node.path === "shop.l1" ? 1 : 0, capabilities: { at: node.path } },
      ),
      tasks(node).work({ help: () => "helped" }),
    ]);
  }

  async create(creator: Leaf): Promise<void> {
    const job = this.#draw(creator);
    const board = tasks(creator.node);
    const { id, result }: Task = await board.create(job.options);
    this.#name(job, id);
    void result.catch(codeOf).then((heard) => (job.heard = heard));
    if (job.kind !== "cancelled") return;
    await creator.pause(this.#stage.random() ** 2 * 500);
    if ((await board.cancel(id)) !== "cancelled") return;
    await board.redrive(id);
    board.result(id).catch((error: unknown) => {
      if (String(error).includes("is cancelled")) this.#stage.breaks(`${id} was redriven, and has its former end`);
    });
  }

  #draw(creator: Leaf): Job {
    const { random, nowMs } = this.#stage;
    const kind = pick<Job["kind"]>(random, "plain", "plain", "flaky", "endless", "blocked", "cancelled");
    const input = `${this.#jobs.length}`.padEnd(random() < 0.15 ? 1_100 : 1);
    const sort = pick(random, {}, ...SORTS, ...SORTS.slice(0, 1));
    const options = {
      type: "job",
      input,
      attempts: 2,
      backoffMs: 100,
      ...sort,
      // The notice after a millisecond may overtake the answer that has the claim.
      ...(kind === "endless" && { runMs: pick(random, 1, 300) }),
    };
    const job = {
      creator,
      options,
      kind,
      dueMs: nowMs + (sort.delayMs ?? 0),
      returned: new Set(),
      thrown: 0,
      id: null,
      heard: null,
    };
    this.#jobs.push(job);
    return job;
  }

  #name(job: Job, id: string): void {
    if ((job.id ??= id) !== id) this.#stage.breaks(`one call has created ${job.id} and ${id}`);
  }

  async #handle(leaf: Leaf, task: RunningTask): Promise<number> {
    const job = this.#jobs[Number(task.input)] as Job;
    const { options, kind } = job;
    const { signal } = task;
    this.#name(job, task.id);
    if (options.needs !== undefined && leaf.node.path !== "shop.l0")
      this.#stage.breaks(`${leaf.name} lacks what ${task.id} needs`);
    if (kind !== "cancelled" && this.#stage.nowMs < job.dueMs - SKEW_MS) this.#stage.breaks(`${task.id} is not due`);
    const holder = { leaf, lease: await leaseOf(leaf), task, options };
    const end = this.#holders.begin(holder, { isRevocable: kind === "endless" || kind === "cancelled" });
    await this.#act(job, leaf, task).finally(end);
    if (!isSure(holder) && !signal.aborted) this.#stage.breaks(`${leaf.name} has lost ${task.id}, and is not told`);
    signal.throwIfAborted();
    if (kind === "flaky" && this.#stage.random() < 0.6) throw new Error(`failure ${(job.thrown += 1)}`);
    job.returned.add(task.token);
    this.#cancelEndless();
    return task.token;
  }

  /** One may come with the answer to a completion just now, and its revocation overtake that. */
  #cancelEndless(): void {
    for (const { id, kind, creator, heard } of this.#jobs) {
      if (kind !== "endless" || id === null || heard !== null || this.#stage.random() < 0.5) continue;
      void creator
        .pause(this.#stage.random() * 20)
        .then(() => tasks(creator.node).cancel(id))
        .catch(() => {});
    }
  }

  async #act({ kind }: Job, leaf: Leaf, { signal, blocked, progress }: RunningTask): Promise<void> {
    if (kind === "blocked") await blocked({ message: "stuck" }).catch(() => {});
    if (kind === "flaky") void progress("half");
    if (kind === "endless" && !signal.aborted)
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
    await leaf.pause(this.#stage.random() ** 2 * 1_500);
  }

  /** What is wrong, or not over yet. */
  async faults({ node }: Leaf): Promise<readonly string[]> {
    const look = async (job: Job) => (job.id === null ? [] : faultsOf(job, await tasks(node).explain(job.id)));
    return (await Promise.all(this.#jobs.map(look))).flat();
  }
}

function faultsOf({ creator, kind, thrown, heard, returned }: Job, task: TaskDescription): readonly string[] {
  const { id, state, attempts, explanation } = task;
  if (kind !== "endless" && attempts > thrown)
    return [`${id} has lost ${attempts} attempts, and failed ${thrown} times`];
  if (attempts > task.attemptsMax) return [`${id} had ${attempts} attempts`];
  if (!ENDS.has(state)) return explanation.includes("has nobody") ? [] : [`${id} does not end: ${explanation}`];
  if (!creator.host.isAlive || heard === "NODE_ENDED") return [];
  const isRight =
    heard === "TASK_FAILED"
      ? state !== "completed" || kind === "cancelled"
      : returned.has(heard) && state === "completed";
  return isRight ? [] : [`${id} is ${state}, and its creator has heard ${String(heard)}`];
}
