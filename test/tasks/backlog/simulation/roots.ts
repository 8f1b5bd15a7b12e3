/**
 * Roots with the real task machine and feeder, on a log that is a list of changes. A replaced root goes on for a while,
 * but its decisions no longer count.
 */
import { LogTables } from "../../../../machines/log/log-tables.js";
import type { Change } from "../../../../machines/state/log-machine.js";
import { createStore } from "../../../../machines/store/store.js";
import type { TaskNotice, TaskRequest } from "../../../../machines/tasks/requests.js";
import { fullNotice } from "../../../../machines/tasks/reading/short-forms.js";
import { tasksMachine } from "../../../../machines/tasks/tasks.js";
import { sleep } from "../../../../src/base/async/sleep.js";
import { TermOverError } from "../../../../src/base/errors.js";
import type { Random } from "../../../../src/index.js";
import type { Decide } from "../../../../src/log/decisions.js";
import { Feeder } from "../../../../src/tasks/backlog/feeder.js";
import type { BacklogTable } from "../../../../src/tasks/backlog/table.js";
import type { Outcome } from "../../../../src/coordination/host/host-contract.js";
import { HostDecisions, type With } from "../../../../src/coordination/host/host-decisions.js";
import type { Clock, Timer } from "../../../../src/base/time/clock.js";

export interface RootsPort {
  readonly clock: Clock;
  readonly random: Random;
  /** The share of commits that are slow, so that lookups run during them. */
  readonly slowShare?: number;
  readonly table: BacklogTable;
  /** Called in the order of the log. */
  told(notice: TaskNotice): void;
  breaks(what: string): void;
}

interface Root {
  readonly tables: LogTables;
  readonly decisions: HostDecisions;
  readonly feeder: Feeder;
  /** By the keys of their alarms. */
  readonly timers: Map<string, Timer>;
  /** The alarms of the decisions that do not count yet. Their keys do not ring meanwhile, as at a real host (HS3). */
  readonly unconfirmed: Set<readonly { readonly key: string }[]>;
  /** Resolves when its latest decision has come back. */
  latest: Promise<unknown>;
}

const LIMITS = { windowSize: 2, windowBytes: 1_000, keysMax: 3 };
const TASKS = { trailMax: 0, tasksMax: 48 };
/** Ended tasks leave memory almost at once, so that their ids hide no second admission. */
const RECORD_LIMITS = { cachedMax: 2, cachedBytesMax: Infinity, batchMax: 3 };
const NO_BYTES = new Uint8Array();

const ignore = (): void => {};

export class Roots {
  terms = 0;
  readonly #port: RootsPort;
  readonly #log: Change[] = [];
  #root!: Root;
  #token = 0;
  #lease = "";
  #proposals = 0;

  constructor(port: RootsPort) {
    this.#port = port;
  }

  /** The unfinished tasks in the root's memory. */
  get held(): number {
    return this.#root.tables.size("tasks.tasks") - this.#root.tables.size("tasks.ends");
  }

  async begin(): Promise<void> {
    this.elect();
    const open = this.#root.decisions.open({ boot: "b", attempt: 1, path: null, leaseMs: 1 });
    this.#lease = (await this.#decide(this.#root, open))?.lease ?? "";
  }

  elect(): void {
    const { clock, table } = this.#port;
    const term = ++this.terms;
    const tables = new LogTables();
    for (const change of this.#log) tables.apply(change, 0);
    const decisions = new HostDecisions([tasksMachine(TASKS, LIMITS), createStore()]);
    const decide = <Result>(decision: Decide<With<Result>>): Promise<Result> => this.#decide(root, decision);
    const rebuilt = (): void => this.#port.breaks("a root took the table for one that does not fit the log");
    const port = { clock, decisions, decide, log: "shop", term, table, failed: ignore, rebuilt };
    const feeder = new Feeder({ ...port, recordLimits: RECORD_LIMITS });
    const root: Root = {
      tables,
      decisions,
      feeder,
      timers: new Map(),
      unconfirmed: new Set(),
      latest: Promise.resolve(),
    };
    this.#root = root;
    const begin = decisions.begin("shop", { number: term, follows: term - 1 });
    decide((all, facts) => {
      const { result, ...rest } = begin(all, facts);
      return { ...rest, result: { consequences: { ...result.consequences, notices: [] }, result: null } };
    }).catch(ignore);
    feeder.open().catch(ignore);
  }

  /** Repeats a request until a root answers, as a client does. `counted` is called once, in the order of the log. */
  async send(request: TaskRequest, counted: (outcome: Outcome) => void = ignore): Promise<Outcome> {
    const proposed = { lease: this.#lease, proposals: [], knownBelow: 0, told: 0, seen: [0, 0] } as const;
    const proposal = [++this.#proposals, "tasks", NO_BYTES] as const;
    for (;;) {
      const root = this.#root;
      const propose = root.decisions.propose(proposed, proposal, null, () => ({ request })) as Decide<With<Outcome>>;
      try {
        return await root.feeder.withRows(request, this.#lease, (withRows) =>
          this.#decide(root, withRows(propose), counted),
        );
      } catch (error) {
        const { code } = error as { readonly code?: string };
        if (code !== "TERM_OVER" && code !== "BACKLOG_UNAVAILABLE") throw error;
        await sleep(this.#port.clock, 20);
      }
    }
  }

  async #decide<Result>(root: Root, decide: Decide<With<Result>>, counted?: (result: Result) => void): Promise<Result> {
    const { clock, random, slowShare = 0.02 } = this.#port;
    const facts = { nowMs: Math.floor(clock.wallNow()), token: () => ++this.#token };
    const { changes = [], result: step } = decide(root.tables, facts);
    for (const change of changes) root.tables.apply(change, 0);
    for (const { key } of step.consequences.alarms) this.#clearTimer(root, key);
    root.unconfirmed.add(step.consequences.alarms);
    const commitMs = (random() < slowShare ? 100 : 5) * random();
    const storing = Promise.all([root.latest, sleep(clock, commitMs)]);
    const counting = storing.then(() => {
      if (root !== this.#root) throw new TermOverError("shop");
      this.#log.push(...changes);
      root.unconfirmed.delete(step.consequences.alarms);
      counted?.(step.result);
      this.#follow(root, step);
    });
    root.latest = counting.catch(ignore);
    await counting;
    return step.result;
  }

  #follow(root: Root, { consequences }: With<unknown>): void {
    for (const { content } of consequences.notices) {
      const batch = content.content as Extract<TaskNotice, { readonly type: "batch" }>;
      for (const notice of batch.notices) this.#port.told(fullNotice(notice));
    }
    for (const notice of consequences.own) root.feeder.take(notice);
    for (const alarm of consequences.alarms) {
      const ring = (): void => {
        if ([...root.unconfirmed].flat().some(({ key }) => key === alarm.key)) return;
        this.#decide(root, root.decisions.ring(alarm)).catch(ignore);
      };
      this.#clearTimer(root, alarm.key);
      if (alarm.afterMs !== null && alarm.key !== "forget")
        root.timers.set(alarm.key, this.#port.clock.setTimeout(ring, alarm.afterMs));
    }
    root.feeder.changed();
  }

  #clearTimer({ timers }: Root, key: string): void {
    const timer = timers.get(key);
    if (timer !== undefined) this.#port.clock.clearTimeout(timer);
    timers.delete(key);
  }
}
