/** The calls that each replica makes. A call that a fault rejects is repeated under the same id, as a user would. */
import { setTimeout as sleep } from "node:timers/promises";
import { FractalTreeError } from "fractal-tree";
import type { App } from "fractal-tree/app";
import { Client } from "pg";
import type { ProcessJournal } from "../process-journal.js";
import { sharedNowMs } from "../records.js";
import { account, ACTORS, job, order } from "./application.js";
import type { AppEvent, Work } from "./records.js";

/** The mean time between two calls of one replica, in milliseconds. */
const PAUSES_MS = { event: 200, task: 500, run: 1_000, burst: 5_000, transaction: 700 };
/** A burst exceeds its tenant's limit by more than the window, so its other tasks wait in the backlog. */
const BURST = { tasks: 12, tenants: 3, runningMax: 4 };
/** The share of transactions that are rolled back. */
const ROLLBACKS = 0.3;
/** Transactions stay open for up to this long, so they commit out of order and faults interrupt them. */
const OPEN_MAX_MS = 1_000;
/** The share of acknowledged calls that are made again, and must change nothing. */
const DUPLICATES = 0.1;
const HOLD_MAX_MS = 1_000;
const LOOK_MS = 100;
const REPEAT_MS = 250;
/** The codes with which a fault may reject a call. */
const TRANSIENT: ReadonlySet<string> = new Set([
  "ACTOR_UNAVAILABLE",
  "LEASE_LOST",
  "STATE_UNAVAILABLE",
  "WAIT_TIMED_OUT",
]);

function anyActor(): string {
  return ACTORS[Math.floor(Math.random() * ACTORS.length)] as string;
}

function anyTenant() {
  const key = `tenant-${Math.floor(Math.random() * BURST.tenants)}`;
  return { fairKey: key, limit: { key, max: BURST.runningMax } };
}

export class Load {
  readonly #app: App;
  readonly #replica: string;
  readonly #journal: ProcessJournal<AppEvent>;
  readonly #storage: string;
  readonly #inFlight = new Set<Promise<void>>();
  #count = 0;
  #isRunning = false;
  #isAbandoned = false;

  constructor(app: App, replica: string, journal: ProcessJournal<AppEvent>, storage: string) {
    this.#app = app;
    this.#replica = replica;
    this.#journal = journal;
    this.#storage = storage;
  }

  start(): void {
    this.#isRunning = true;
    void this.#every(PAUSES_MS.event, () => this.#send(anyActor()));
    void this.#every(PAUSES_MS.task, () => this.#createTask());
    void this.#every(PAUSES_MS.run, () => this.#startRun());
    void this.#every(PAUSES_MS.burst, () => this.#createBurst());
    void this.#every(PAUSES_MS.transaction, () => this.#transact());
    void this.#track(this.#compete());
  }

  /** Resolves when every call has been answered. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#inFlight);
  }

  /** The replica is about to stop, so the calls that are still in flight may fail in any way. */
  abandon(): void {
    this.#isAbandoned = true;
  }

  /** Resolves when every account, the task queue, the workflows and the lock have answered a new call. */
  async probe(): Promise<void> {
    const calls = [...ACTORS.map((actor) => this.#send(actor)), this.#createTask(), this.#startRun(), this.#hold(0)];
    await Promise.all(calls.map((call) => this.#track(call)));
  }

  async #send(actor: string): Promise<void> {
    const accounts = this.#app.actors.of(account);
    await this.#submit("event", (id) => accounts.send(actor, { type: "add", actor, id }, { idempotencyKey: id }));
  }

  async #createTask(): Promise<void> {
    await this.#awaitTask(await this.#submit("task", (id) => this.#app.tasks.create(job, null, { id })));
  }

  async #awaitTask(id: string): Promise<void> {
    this.#journal.write({ type: "result", id, value: await this.#repeat(() => this.#app.tasks.result(job, id)) });
  }

  /** Only the last task's result is awaited, so the others reach a worker without a request that names them. */
  async #createBurst(): Promise<void> {
    const { tasks } = this.#app;
    const tenant = anyTenant();
    const create = (): Promise<string> => this.#submit("task", (id) => tasks.create(job, null, { id, ...tenant }));
    const ids = await Promise.all(Array.from({ length: BURST.tasks }, create));
    this.#journal.write({ type: "backlog", count: (await this.#repeat(() => tasks.stats())).backlog ?? 0 });
    await this.#awaitTask(ids.at(-1) as string);
  }

  /** A transaction that a fault interrupts is not repeated. The table of commits tells whether it counts. */
  async #transact(): Promise<void> {
    const id = `${this.#replica}-transaction-${++this.#count}`;
    const commits = Math.random() >= ROLLBACKS;
    const transaction = new Client({ connectionString: this.#storage });
    transaction.on("error", () => {});
    try {
      await transaction.connect();
      await transaction.query("begin");
      await this.#writeIn(transaction, id);
      await sleep(Math.random() * OPEN_MAX_MS);
      await transaction.query(commits ? "commit" : "rollback");
      if (commits) this.#journal.write({ type: "acknowledged", work: "task", id });
    } catch (error) {
      if (error instanceof TypeError || (error instanceof FractalTreeError && !TRANSIENT.has(error.code))) throw error;
      this.#journal.write({ type: "logged", event: "transaction.interrupted", message: String(error) });
    } finally {
      await transaction.end();
    }
  }

  async #writeIn(transaction: Client, id: string): Promise<void> {
    this.#journal.write({ type: "submitted", work: "task", id });
    this.#journal.write({ type: "begun", id });
    await transaction.query("insert into commits values ($1)", [id]);
    await this.#app.tasks.create(job, null, { id, transaction, ...anyTenant() });
    const actor = anyActor();
    // Without an idempotency key, which would hide a post that is delivered twice.
    await this.#app.actors.of(account).post(actor, { type: "add", actor, id }, { transaction });
  }

  async #startRun(): Promise<void> {
    const { workflows } = this.#app;
    const id = await this.#submit("run", (each) => workflows.start(order.name, { id: each }));
    this.#journal.write({ type: "result", id, value: (await this.#repeat(() => workflows.result(id))).output });
  }

  async #compete(): Promise<void> {
    while (this.#isRunning) await this.#hold(Math.random() * HOLD_MAX_MS);
  }

  async #hold(forMs: number): Promise<void> {
    const calledMs = sharedNowMs();
    const held = await this.#repeat(() => this.#app.locks.acquire("till"));
    const { token } = held;
    this.#journal.write({ type: "granted", token, calledMs });
    // The last look comes after the sleep, so a holder that was frozen always looks again.
    for (const untilMs = sharedNowMs() + forMs; ; await sleep(LOOK_MS)) {
      const sinceMs = sharedNowMs();
      if (!held.isHeld) break;
      this.#journal.write({ type: "holding", token, sinceMs });
      if (sinceMs >= untilMs) break;
    }
    await held.release();
  }

  async #submit(work: Work, call: (id: string) => Promise<unknown>): Promise<string> {
    const id = `${this.#replica}-${work}-${++this.#count}`;
    this.#journal.write({ type: "submitted", work, id });
    await this.#repeat(() => call(id));
    this.#journal.write({ type: "acknowledged", work, id });
    if (Math.random() < DUPLICATES) await this.#repeat(() => call(id));
    return id;
  }

  async #repeat<Value>(call: () => Promise<Value>): Promise<Value> {
    for (; ; await sleep(REPEAT_MS)) {
      try {
        return await call();
      } catch (error) {
        if (this.#isAbandoned || !(error instanceof FractalTreeError) || !TRANSIENT.has(error.code)) throw error;
        this.#journal.write({ type: "repeated", code: error.code });
      }
    }
  }

  async #every(meanMs: number, call: () => Promise<void>): Promise<void> {
    for (; this.#isRunning; await sleep(2 * Math.random() * meanMs)) void this.#track(call());
  }

  #track(call: Promise<void>): Promise<void> {
    const tracked: Promise<void> = call
      .catch((error: unknown) => {
        if (!this.#isAbandoned) this.#journal.write({ type: "failed", what: String(error) });
      })
      .finally(() => this.#inFlight.delete(tracked));
    this.#inFlight.add(tracked);
    return tracked;
  }
}
