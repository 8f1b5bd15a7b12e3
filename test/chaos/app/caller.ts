/** How a replica makes its calls. A call that a fault rejects is repeated under the same id, as a user would. */
import { setTimeout as sleep } from "node:timers/promises";
import { FractalTreeError } from "fractal-tree";
import { type App, connectApp, type ConnectedApp } from "fractal-tree/app";
import { Client } from "pg";
import type { ProcessJournal } from "../process-journal.js";
import { account, ACTORS, type Host } from "./application.js";
import { type AppPlan, measuresWaits, pick, type Random } from "./plan.js";
import type { Purchase } from "./purchase.js";
import type { AppEvent } from "./records.js";

const REPEAT_MS = 250;
/** The share of writes on PostgreSQL that go through `connectApp`. */
const CONNECTED = 0.3;
/** Where waits are measured, up to seven processes share the machine, so calls are this much rarer. */
const MEASURING_SLOWDOWN = 5;
/** The codes with which a fault may reject a call. */
const TRANSIENT: ReadonlySet<string> = new Set([
  "ACTOR_KIND_UNKNOWN",
  "ACTOR_UNAVAILABLE",
  "LEASE_LOST",
  "STATE_UNAVAILABLE",
  "WAIT_TIMED_OUT",
]);

export interface TransactionPlan {
  readonly id: string;
  readonly commits: boolean;
  /** How long it stays open after its writes, so that transactions commit out of order and faults interrupt them. */
  readonly openMs: number;
}

export class Caller {
  readonly app: App;
  readonly plan: AppPlan;
  readonly journal: ProcessJournal<AppEvent>;
  readonly purchase: Purchase;
  readonly random: Random;
  readonly storage: string;
  readonly #replica: string;
  readonly #inFlight = new Set<Promise<void>>();
  #connecting: Promise<ConnectedApp> | undefined;
  #count = 0;
  #isRunning = true;
  #isAbandoned = false;

  constructor(host: Host, storage: string, random: Random) {
    this.app = host.app();
    this.plan = host.plan;
    this.journal = host.journal;
    this.purchase = host.purchase;
    this.random = random;
    this.storage = storage;
    this.#replica = host.id;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** Returns an id that no other call of the run has. */
  nextId(what: string): string {
    return `${this.#replica}-${what}-${++this.#count}`;
  }

  /**
   * Starts `call` again and again. All replicas together do so about every `meanMs`. Where waits are measured, each call
   * follows the last, because the calls that pile up during a long cut would delay the return of service.
   */
  async every(meanMs: number, call: () => Promise<unknown>): Promise<void> {
    const slowdown = measuresWaits(this.plan) ? MEASURING_SLOWDOWN : 1;
    const pause = (): Promise<void> => sleep(2 * this.random() * meanMs * slowdown * this.plan.roles.length);
    for (await pause(); this.#isRunning; await pause()) {
      const tracked = this.track(call());
      if (measuresWaits(this.plan)) await tracked;
    }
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

  /** Makes `stop` wait for the call, and records its rejection as a failure of the run. */
  track(call: Promise<unknown>): Promise<void> {
    const tracked: Promise<void> = call
      .then(
        () => {},
        (error: unknown) => {
          if (!this.#isAbandoned) this.journal.write({ type: "failed", what: `${codeOf(error)}: ${String(error)}` });
        },
      )
      .finally(() => this.#inFlight.delete(tracked));
    this.#inFlight.add(tracked);
    return tracked;
  }

  async repeat<Value>(call: () => Promise<Value>): Promise<Value> {
    for (; ; await sleep(REPEAT_MS)) {
      try {
        return await call();
      } catch (error) {
        if (this.#isAbandoned || !TRANSIENT.has(codeOf(error))) throw error;
        this.journal.write({ type: "rejected", code: codeOf(error) });
      }
    }
  }

  /** Like `repeat`, but resolves with null if the call is rejected with one of `codes`. */
  async unless<Value>(codes: readonly string[], call: () => Promise<Value>): Promise<Value | null> {
    try {
      return await this.repeat(call);
    } catch (error) {
      if (!codes.includes(codeOf(error))) throw error;
      this.journal.write({ type: "rejected", code: codeOf(error) });
      return null;
    }
  }

  /** Resolves with the result of `connectApp` for some calls, and with null for those that the replica makes itself. */
  async sometimesConnected(): Promise<ConnectedApp | null> {
    if (this.plan.storage !== "postgres" || this.random() >= CONNECTED) return null;
    return await (this.#connecting ??= this.repeat(() => connectApp({ name: this.app.name, storage: this.storage })));
  }

  /** A transaction that a fault interrupts is not repeated. The table of commits tells whether it counts. */
  async transact({ id, commits, openMs }: TransactionPlan, write: (client: Client) => Promise<unknown>): Promise<void> {
    const accounts = ((await this.sometimesConnected()) ?? this.app).actors.of(account);
    const transaction = new Client({ connectionString: this.storage });
    transaction.on("error", () => {});
    this.journal.write({ type: "begun", id });
    try {
      await transaction.connect();
      await transaction.query("begin");
      await transaction.query("insert into commits values ($1)", [id]);
      const actor = pick(this.random, ACTORS);
      // A new account has the transaction's id. The creation of an existing one must keep its events.
      const receiver = pick(this.random, [actor, actor, id]);
      if (receiver === id || this.random() < 0.3) await accounts.create(receiver, undefined, { transaction });
      // Without an idempotency key, which would hide a post that is delivered twice.
      await accounts.post(receiver, { type: "add", actor, id }, { transaction });
      await write(transaction);
      await sleep(openMs);
      if (commits) this.journal.write({ type: "committing", id });
      await transaction.query(commits ? "commit" : "rollback");
      if (commits) this.journal.write({ type: "committed", id });
    } catch (error) {
      if (error instanceof TypeError || (error instanceof FractalTreeError && !TRANSIENT.has(error.code))) throw error;
      this.journal.write({ type: "logged", event: "transaction.interrupted", message: String(error) });
    } finally {
      await transaction.end();
    }
  }
}

/** Returns the root's reason for a rejection, or else the code of the library's error, or else an empty string. */
export function codeOf(error: unknown): string {
  if (!(error instanceof FractalTreeError)) return "";
  return error.code === "REQUEST_REFUSED" && "reason" in error ? String(error.reason) : error.code;
}
