/** Tasks of all sorts, the handlers that run them, and what must be true of each in the end. */
import { HandlerError } from "../../../src/index.js";
import { codeOf, propertyOf } from "../../../src/base/mishaps.js";
import { type RunningTask, type Task, type TaskDescription, type TaskOptions, tasks } from "../../../src/services.js";
import { type Leaf, pick, type Stage } from "../../coordination/simulation/stage.js";
import { CLOCK_RATE_MAX, Holders, isSure, leaseOf, SLOTS } from "./holders.js";

interface Job {
  readonly creator: Leaf;
  readonly options: TaskOptions;
  /** An endless one runs until its signal aborts, or for some seconds more. A poison kills its process three times. */
  readonly kind: "plain" | "flaky" | "endless" | "blocked" | "cancelled" | "poison";
  /** What its errors say about retries. */
  readonly hint: "none" | "final" | "later";
  readonly dueMs: number;
  /** Tokens of the attempts that returned. */
  readonly returned: Set<unknown>;
  thrown: number;
  /** When each attempt threw first. */
  readonly thrownMs: Map<number, number>;
  logged: number;
  started: number;
  killed: number;
  id: string | null;
  /** What its creator has heard of its end. */
  heard: unknown;
}

const RATE = { max: 1, perMs: 1_000 };
const RETRY_AFTER_MS = 4_000;
/** Longer than the grace period. */
const DEAF_MS = 8_000;

const SORTS: readonly Partial<TaskOptions>[] = [
  { limit: { key: "one", max: 1 } },
  { limit: { key: "two", max: 2 }, priority: 3 },
  { cost: 2 },
  { needs: { at: "shop.l0" } },
  { prefers: { at: "shop.l1" }, waitMs: 1_500 },
  { delayMs: 4_000 },
  { needs: ["nobody"] },
  { rateLimit: RATE },
  { rateLimit: RATE },
  { rateLimit: RATE, limit: { key: "two", max: 2 } },
];

/** By which the clocks of two hosts may differ. */
const SKEW_MS = 2_500;
const ENDS: ReadonlySet<string> = new Set(["completed", "dead", "cancelled", "expired"]);

export class Jobs {
  readonly #stage: Stage;
  readonly #holders: Holders;
  readonly #jobs: Job[] = [];
  #hasPoison: boolean;

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#holders = new Holders(stage);
    this.#hasPoison = stage.random() < 0.15;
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

  logged(fields: object): void {
    const job = this.#jobs.find(({ id }) => id === propertyOf(fields, "task"));
    if (job !== undefined && propertyOf(fields, "event") === "task.failed") job.logged += 1;
  }

  async create(creator: Leaf): Promise<void> {
    const job = this.#draw(creator);
    const board = tasks(creator.node);
    const { id, result }: Task = await board.create(job.options);
    this.#name(job, id);
    void result.then((value) => (value as readonly unknown[])[0], codeOf).then((heard) => (job.heard = heard));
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
    const usual = pick<Job["kind"]>(random, "plain", "flaky", "flaky", "endless", "blocked", "cancelled");
    const kind = this.#hasPoison ? "poison" : usual;
    this.#hasPoison = false;
    const input = `${this.#jobs.length}`.padEnd(random() < 0.15 ? 1_100 : 1);
    const sort = pick(random, {}, ...SORTS, ...SORTS.slice(0, 1));
    const options = {
      type: "job",
      input,
      retry: { maxAttempts: 2, initialDelayMs: 100 },
      ...sort,
      ...(sort.delayMs !== undefined &&
        random() < 0.5 && { delayMs: undefined as never, runAt: creator.node.clock.wallNow() + 2 * sort.delayMs }),
      // The notice after a millisecond may overtake the answer that has the claim.
      ...(kind === "endless" && { timeoutMs: pick(random, 1, 300) }),
    };
    const job: Job = {
      creator,
      options,
      kind,
      dueMs: nowMs + (sort.delayMs ?? 0),
      returned: new Set(),
      hint: pick<Job["hint"]>(random, "none", "final", "later"),
      thrown: 0,
      thrownMs: new Map(),
      logged: 0,
      started: 0,
      killed: 0,
      id: null,
      heard: null,
    };
    this.#jobs.push(job);
    return job;
  }

  #name(job: Job, id: string): void {
    if ((job.id ??= id) !== id) this.#stage.breaks(`one call has created ${job.id} and ${id}`);
  }

  async #handle(leaf: Leaf, task: RunningTask): Promise<readonly unknown[]> {
    const job = this.#jobs[Number(task.input)] as Job;
    const { options, kind } = job;
    const { signal } = task;
    this.#name(job, task.id);
    if (options.needs !== undefined && leaf.node.path !== "shop.l0")
      this.#stage.breaks(`${leaf.name} lacks what ${task.id} needs`);
    if (kind !== "cancelled" && this.#stage.nowMs < job.dueMs - SKEW_MS) this.#stage.breaks(`${task.id} is not due`);
    this.#checkRetry(job, task);
    const startedMs = this.#stage.nowMs;
    if (options.timeoutMs !== undefined) this.#checkTimeout(task, options.timeoutMs);
    job.started += 1;
    const holder = { leaf, lease: await leaseOf(leaf), task, options, startedMs, isSuspect: job.killed >= 2 };
    const end = this.#holders.begin(holder, { isRevocable: kind === "endless" || kind === "cancelled" });
    await this.#act(job, leaf, task).finally(end);
    // A handler whose wait ended in the moment of a kill still runs up to here.
    const isUntold = leaf.host.isAlive && !isSure(holder) && !signal.aborted;
    if (isUntold) this.#stage.breaks(`${leaf.name} has lost ${task.id}, and is not told`);
    signal.throwIfAborted();
    if (kind === "flaky" && this.#stage.random() < 0.6) throw this.#failure(job, task);
    job.returned.add(task.token);
    this.#cancelEndless();
    return [task.token, undefined];
  }

  #failure(job: Job, { attempt }: RunningTask): Error {
    if (!job.thrownMs.has(attempt)) job.thrownMs.set(attempt, this.#stage.nowMs);
    const options = { message: `failure ${(job.thrown += 1)}`, cause: new Error("the reason") };
    const error = new HandlerError("FLAKY", job.hint === "final" ? { ...options, retryable: false } : options);
    return job.hint === "later" ? Object.assign(error, { retryAfterMs: RETRY_AFTER_MS }) : error;
  }

  #checkRetry({ kind, hint, thrownMs }: Job, { id, attempt }: RunningTask): void {
    if (kind !== "flaky" || attempt === 1) return;
    const waitedMs = this.#stage.nowMs - (thrownMs.get(attempt - 1) ?? 0);
    if (hint === "final") this.#stage.breaks(`${id} was retried after a final error`);
    if (hint === "later" && waitedMs < RETRY_AFTER_MS - SKEW_MS) this.#stage.breaks(`${id} was retried too early`);
  }

  #checkTimeout({ id, signal }: RunningTask, timeoutMs: number): void {
    const startedMs = this.#stage.nowMs;
    signal.addEventListener("abort", () => {
      const isEarly = (this.#stage.nowMs - startedMs) * CLOCK_RATE_MAX + 1 < timeoutMs;
      if (isEarly && String(signal.reason).includes("took longer")) this.#stage.breaks(`${id} has timed out early`);
    });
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

  async #act(job: Job, leaf: Leaf, { signal, blocked, progress }: RunningTask): Promise<void> {
    const { kind } = job;
    if (kind === "poison" && job.killed < 3) {
      await leaf.pause(this.#stage.random() * 500);
      // A task that was taken away before would not count as interrupted.
      if (!signal.aborted) job.killed += 1;
      this.#stage.note(`a poison kills ${leaf.name}`);
      leaf.host.kill();
    }
    if (kind === "blocked") await blocked({ message: "stuck" }).catch(() => {});
    if (kind === "flaky") void progress("half");
    if (kind === "endless" && !signal.aborted)
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
    await leaf.pause(this.#stage.random() ** 2 * (kind === "endless" ? DEAF_MS : 1_500));
  }

  /** What is wrong, or not over yet. */
  async faults({ node }: Leaf): Promise<readonly string[]> {
    const look = async (job: Job) => (job.id === null ? [] : faultsOf(job, await tasks(node).explain(job.id)));
    return (await Promise.all(this.#jobs.map(look))).flat();
  }
}

function faultsOf(job: Job, task: TaskDescription): readonly string[] {
  const { creator, kind, thrown, heard, returned, logged, started } = job;
  const { id, state, attempts, explanation, failures } = task;
  if (attempts > started) return [`${id} has lost ${attempts} attempts, and started ${started} times`];
  if (logged < attempts || logged > started) return [`${id} has failed ${attempts} times, with ${logged} log lines`];
  if (kind === "flaky" && failures.some(({ cause }) => cause?.message !== "the reason"))
    return [`${id} has lost its cause`];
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
