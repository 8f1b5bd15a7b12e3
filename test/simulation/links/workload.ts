/** Creates, cancels and retries the tasks of a run, and records what their handlers see. */
import { codeOf } from "../../../src/base/mishaps.js";
import type { TaskContext, TaskOptions } from "../../../src/services.js";
import type { History } from "../fleet/history.js";
import type { Chain, Place, Process } from "./chain.js";
import type { LinkRule } from "./rules.js";

export const UP = "sale";
export const DOWN = "refund";
/** The sites link this type too, but are not granted it. */
export const UNGRANTED = "payroll";
const ATTEMPTS = 2;
/** Sites never freeze, so no attempt there takes longer. */
const RUN_MAX_MS = 3_000;
/** Except that some handlers of cancelled tasks end just before or after the link's wait for them. */
const SLOW_RUNS_MS = [9_000, 15_000];
const CANCEL_AGAIN_MS = 500;

/** A `direct` task is created and run at head office. A `stray` one has the type of `down`, but needs no single site. */
export type Route = "up" | "down" | "direct" | "stray" | "ungranted";
/** What ends a task early, if it comes in time. */
export type Withdrawal = "cancel" | "cancelIfWaiting" | "waitMs" | null;

/** A task with its plan. */
export interface Job {
  readonly id: string;
  readonly route: Route;
  readonly site: Place;
  /** Where it is created. */
  readonly origin: Place;
  /** The site's `resets` when it was created. */
  readonly resets: number;
  readonly isOrdered: boolean;
  /** Whether it has a higher priority, so that it takes a limit that another task gives up too early. */
  readonly isUrgent: boolean;
  /** How many of its handler's first runs throw. */
  readonly failures: number;
  readonly runMs: number;
  readonly withdrawal: Withdrawal;
  /** Whether it is retried by hand after any end but its completion. */
  readonly isRetried: boolean;
  readonly runs: Run[];
  isAccepted: boolean;
  /** When its cancellation was asked for, by the clock of its copy's queue. */
  cancelMs?: number;
}

/** One call of a handler. */
export interface Run {
  /** Counts the runs of all jobs. */
  readonly number: number;
  readonly place: Place;
  /** The `resets` of the job's site at that time. */
  readonly resets: number;
  /** Tells one copy from another. */
  readonly copy: string;
  readonly site: string | null;
  /** Both by the clock of its place. */
  readonly startMs: number;
  endMs?: number;
  outcome?: "returned" | "threw";
  /** The `number` of the latest run when this one ended. */
  endNumber?: number;
}

const ROUTES = ["up", "up", "up", "up", "up", "down", "down", "down", "down", "down", "direct", "stray"] as const;
const WITHDRAWALS = [null, null, null, "cancel", "cancel", "cancelIfWaiting", "waitMs"] as const;
/** What users must expect of their calls here. */
const EXPECTED = new Set([
  "TOO_MANY_TASKS",
  "UNKNOWN_TASK",
  "NOT_ENDED",
  "NODE_ENDED",
  "TASK_FAILED",
  "WRONG_STATE",
  "LEASE_LOST",
]);

export class Workload {
  readonly jobs = new Map<string, Job>();
  /** No task is cancelled or retried any more. */
  isOver = false;
  readonly #chain: Chain;
  readonly #history: History<LinkRule>;
  /** Whether all linked tasks wait under `limits`, where an urgent task goes first. A plain `limit` ignores priorities. */
  readonly #hasPriorities: boolean;
  #runs = 0;

  constructor(chain: Chain, history: History<LinkRule>) {
    this.#chain = chain;
    this.#history = history;
    this.#hasPriorities = chain.dice.chance(0.4);
  }

  /** Registers the worker of a new process. */
  work({ host, queue }: Process, place: Place, types: readonly string[]): void {
    const handle = async (task: TaskContext): Promise<string> => {
      const job = this.jobs.get(String(task.input)) as Job;
      if (!host.isAlive) throw new Error("its process is dead");
      const copy = `${task.id} of ${task.createdAtMs}`;
      const startMs = host.clock.wallNow();
      const run: Run = { number: ++this.#runs, place, resets: job.site.resets, copy, site: task.site, startMs };
      const isFailing = job.runs.push(run) <= job.failures;
      this.#history.note(`${place.path} runs ${copy}`);
      await new Promise<void>((resolve) => void host.clock.setTimeout(resolve, job.runMs));
      run.outcome = isFailing ? "threw" : "returned";
      run.endMs = host.clock.wallNow();
      run.endNumber = this.#runs;
      this.#history.note(`${place.path} ${run.outcome} for ${job.id}`);
      if (isFailing) throw new Error(`${job.id} has failed`);
      return `result of ${job.id}`;
    };
    const handlers = Object.fromEntries(types.map((type) => [type, handle]));
    void this.#call(`the worker of ${place.path}`, queue.work(handlers, { slots: 4 }));
  }

  /** Creates a task, and plays its plan in the background. */
  add(office: Place, site: Place): Job {
    const job = this.#draw(office, site);
    this.jobs.set(job.id, job);
    const { id, route, withdrawal, failures, isOrdered, isUrgent, isRetried } = job;
    const plan = { id, route, site: site.path, withdrawal, failures, isOrdered, isUrgent, isRetried };
    this.#history.note(JSON.stringify(plan));
    void this.#play(job, job.origin === site ? office : site);
    return job;
  }

  #draw(office: Place, site: Place): Job {
    const { dice } = this.#chain;
    const route = dice.chance(0.03) ? "ungranted" : dice.pick(ROUTES);
    const isLinked = route === "up" || route === "down";
    const withdrawal = isLinked ? dice.pick(WITHDRAWALS) : null;
    const isSlow = withdrawal === "cancel" && dice.chance(0.2);
    return {
      id: `t${this.jobs.size}`,
      route,
      site,
      origin: route === "up" || route === "ungranted" ? site : office,
      resets: site.resets,
      isOrdered: isLinked && (this.#hasPriorities || dice.chance(0.4)),
      isUrgent: this.#hasPriorities && dice.chance(0.3),
      failures: dice.pick([0, 0, 0, 1, ATTEMPTS, ATTEMPTS + 1]),
      runMs: isSlow ? dice.pick(SLOW_RUNS_MS) : dice.durationMs(RUN_MAX_MS),
      withdrawal,
      isRetried: isLinked && dice.chance(0.4),
      runs: [],
      isAccepted: false,
    };
  }

  async #play(job: Job, destination: Place): Promise<void> {
    const { id, origin, withdrawal } = job;
    const { host, queue } = origin.process;
    const created = await this.#call(`creating ${id}`, queue.create(this.#optionsOf(job)));
    if (created === undefined || !host.isAlive) return;
    job.isAccepted = true;
    if (withdrawal === "cancel" || withdrawal === "cancelIfWaiting") {
      await this.#chain.sleep(this.#chain.dice.durationMs(10_000));
      if (this.isOver) return;
      job.cancelMs = destination.process.host.clock.wallNow();
      if (withdrawal === "cancel") await this.#call(`cancel ${id}`, origin.queue.cancel(id));
      else await this.#cancelIfWaiting(job);
    }
    const result = await this.#call(`awaiting ${id}`, origin.queue.result(id));
    if (result !== undefined && result !== `result of ${id}`)
      this.#history.breaks("not-lost", `${id} has the result ${JSON.stringify(result)}`);
    if (result !== undefined || !job.isRetried) return;
    await this.#chain.sleep(this.#chain.dice.durationMs(5_000));
    if (!this.isOver) await this.#call(`retrying ${id}`, origin.queue.redrive(id));
  }

  /** Asks again while the task runs, because an original is back in its queue only briefly between two links. */
  async #cancelIfWaiting({ id, origin }: Job): Promise<void> {
    while (!this.isOver) {
      const state = await this.#call(`cancelIfWaiting ${id}`, origin.queue.cancel(id, { ifState: "waiting" }));
      if (state !== "running") return;
      await this.#chain.sleep(CANCEL_AGAIN_MS);
    }
  }

  #optionsOf({ id, route, site, isOrdered, isUrgent, withdrawal, runMs }: Job): TaskOptions {
    const { dice } = this.#chain;
    const types = { up: UP, direct: UP, down: DOWN, stray: DOWN, ungranted: UNGRANTED };
    const limit = { key: `${route} ${site.path}`, max: 1 };
    return {
      id,
      type: types[route],
      input: id,
      retry: { maxAttempts: ATTEMPTS, initialDelayMs: 500 },
      ...(route === "down" && { needs: { site: site.path }, timeoutMs: Math.max(RUN_MAX_MS, runMs) + 500 }),
      ...(route === "stray" && { needs: dice.pick([{}, { site: [site.path, "hq.other"] }]), waitMs: 3_000 }),
      ...(isOrdered && (this.#hasPriorities ? { limits: [limit] } : { limit })),
      ...(isUrgent && { priority: 1 }),
      ...(withdrawal === "waitMs" && { waitMs: 1 + dice.durationMs(6_000) }),
    };
  }

  /** Returns undefined if the call fails. */
  async #call<Value>(what: string, call: Promise<Value>): Promise<Value | undefined> {
    try {
      const value = await call;
      this.#history.note(`${what}: ${typeof value === "string" ? value : "done"}`);
      return value;
    } catch (error) {
      const reason = (error as { readonly reason?: string }).reason ?? "";
      this.#history.note(`${what}: ${String(error)}`);
      if (!EXPECTED.has(codeOf(error)) && !EXPECTED.has(reason))
        this.#history.breaks("no-uncaught", `${what}: ${codeOf(error)} ${String(error)}`);
      return undefined;
    }
  }
}
