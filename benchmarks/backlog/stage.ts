/** What the parts of the benchmark share: the server, the sizes, and the backlogs that have been filled. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Postgres } from "../../test/support/servers/postgres.js";
import { queryOnce } from "../../test/support/servers/postgres-replica.js";
import { forkRemote, PATIENCE_MS, type Remote } from "../app/remote.js";
import type { BenchOptions } from "../harness/bench.js";
import { together } from "../harness/child-process.js";
import { openReplica, type Replica, type ReplicaSettings } from "./replica.js";

export type Size = "small" | "large";

const PROGRAM = new URL("replica-process.ts", import.meta.url);
const TASKS = 20_000;
/** The rows of one transaction. The root reads them well within the time limit of a call. */
export const FILL_ROWS = 25_000;
const POLL_MS = 100;
/** Other runs use the default. */
const SMOKE_WINDOW = 4;

export class Stage implements AsyncDisposable {
  readonly options: BenchOptions;
  readonly postgres: Postgres;
  readonly isSmoke: boolean;
  /** The tasks of one measurement. The backlogs are multiples of it. */
  readonly tasks: number;
  /** More tasks than the window holds. */
  readonly beyondWindow: number;
  readonly #roots = new Map<Size, Remote<Replica>>();

  constructor(options: BenchOptions, postgres: Postgres) {
    this.options = options;
    this.postgres = postgres;
    this.isSmoke = options.length === "smoke";
    this.tasks = options.operations ?? TASKS;
    this.beyondWindow = this.isSmoke ? 3 * SMOKE_WINDOW : 4_000;
  }

  /** A smoke run keeps the replica in this process, which is much cheaper, and stops it instead of killing it. */
  async startReplica(name: string, more: Pick<ReplicaSettings, "keepsTasks"> = {}): Promise<Remote<Replica>> {
    const settings = {
      name,
      storage: this.postgres.connectionString,
      ...(this.isSmoke && { windowSize: SMOKE_WINDOW }),
      ...more,
    };
    if (!this.isSmoke) return await forkRemote<Replica>(PROGRAM, settings);
    const replica = await openReplica(settings);
    return { ...replica, [Symbol.asyncDispose]: replica.stop };
  }

  /** Returns the root of an application with a backlog of this size. The first call fills the backlog. */
  async rootOf(size: Size): Promise<Remote<Replica>> {
    const known = this.#roots.get(size);
    if (known !== undefined) return known;
    const root = await this.startReplica(size);
    this.#roots.set(size, root);
    const count = this.tasks * (size === "small" ? 5 : this.options.length === "long" ? 500 : 50);
    const [startedMs, cpuBefore] = [performance.now(), await root.cpuMicros()];
    console.error(`backlog: filling the ${size} backlog with ${count.toLocaleString("en")} tasks`);
    for (let rest = count; rest > 0; rest -= FILL_ROWS) await root.fill(Math.min(rest, FILL_ROWS));
    const [seconds, cpu] = [(performance.now() - startedMs) / 1_000, ((await root.cpuMicros()) - cpuBefore) / 1e6];
    console.error(
      `backlog: filled the ${size} one in ${seconds.toFixed(1)} s, with ${cpu.toFixed(1)} s of the root's CPU`,
    );
    await this.settle(`${size}.task_backlog`);
    return root;
  }

  /** Does the work that the server would otherwise do for a filled table during a measurement. */
  async settle(table: string): Promise<void> {
    await queryOnce(this.postgres, `vacuum analyze ${table}`);
    if (!this.isSmoke) await queryOnce(this.postgres, "checkpoint");
  }

  /** Resolves when there are this many `rows`, which is a table with a condition. */
  async untilRows(count: number, rows: string): Promise<void> {
    const untilMs = performance.now() + PATIENCE_MS;
    while ((await queryOnce(this.postgres, `select from ${rows} offset ${count - 1} limit 1`)).length === 0) {
      if (performance.now() > untilMs) throw new Error(`${rows} has fewer than ${count} rows after ${PATIENCE_MS} ms`);
      await sleep(POLL_MS);
    }
  }

  /** Starts a standby, and returns a function that kills the root and returns that standby. */
  async prepareFailover(size: Size): Promise<() => Promise<Remote<Replica>>> {
    const root = await this.rootOf(size);
    const standby = await this.startReplica(size);
    this.#roots.set(size, standby);
    return async () => {
      await root[Symbol.asyncDispose]();
      return standby;
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await together(...this.#roots.values())[Symbol.asyncDispose]();
  }
}
