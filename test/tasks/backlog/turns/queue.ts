/**
 * The task machine in virtual time, with or without a backlog. The table and the feeder take no time and never fail, so
 * that only the machine's rules decide the order. `../simulation` has the real feeder under faults.
 */
import { LogTables } from "../../../../machines/log/log-tables.js";
import type { Effects } from "../../../../machines/state/log-machine.js";
import type {
  BacklogFacts,
  BacklogLimits,
  FeederCalls,
  FeederRequest,
  LoadedRows,
  NewRow,
} from "../../../../machines/tasks/backlog/contract.js";
import type {
  Assignment,
  RequestOf,
  SweepRest,
  TaskAnswer,
  TaskNotice,
  TaskRequest,
} from "../../../../machines/tasks/requests.js";
import { fullNotice } from "../../../../machines/tasks/reading/short-forms.js";
import { tasksMachine } from "../../../../machines/tasks/tasks.js";
import { indexed } from "../../../../src/tasks/backlog/needs.js";

export const START_MS = 1_000_000;
const LEASE = "1";

export class Queue {
  /** In the order of the log. The caller removes those that it has handled. */
  readonly assignments: Assignment[] = [];
  decisions = 0;
  readonly #machine: ReturnType<typeof tasksMachine>;
  readonly #hasBacklog: boolean;
  readonly #tables = new LogTables();
  readonly #alarms = new Map<string, number>();
  #rows: readonly NewRow[] = [];
  #nowMs = START_MS;
  #token = 0;

  constructor(backlog: BacklogLimits | undefined) {
    this.#machine = tasksMachine({ trailMax: 0 }, backlog);
    this.#hasBacklog = backlog !== undefined;
  }

  /** The unfinished tasks in memory. */
  get held(): number {
    return this.#tables.size("tasks") - this.#tables.size("ends");
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  get isEmpty(): boolean {
    return this.held + this.#rows.length === 0;
  }

  /** Each request takes a millisecond, so that no two tasks are equally old. A bulk operation runs to its end. */
  send(request: TaskRequest): TaskAnswer | null {
    this.#nowMs += 1;
    const answer = this.#decide(request, this.#load(request));
    if (request.type === "task.sweep" && answer?.type === "bulk.begun") this.#continueBulk(request, answer.rest);
    return answer;
  }

  #continueBulk(call: RequestOf<"task.sweep">, rest: SweepRest | null): void {
    const page = this.send({ ...call, type: "bulk.select", rest });
    if (page?.type !== "bulk.selected") throw new Error("the root has rejected a selection");
    for (let { ids } = page; ids.length > 0;) {
      const applied = this.send({ ...call, type: "bulk.apply", ids: ids.slice(0, call.limit), untilMs: page.untilMs });
      if (applied?.type !== "bulk.applied") throw new Error("the root has rejected a page of ids");
      ids = ids.slice(applied.handled);
    }
    if (page.rest !== null) this.#continueBulk(call, page.rest);
  }

  changeRoot(): void {
    if (this.#hasBacklog) this.#feed({ type: "backlog.open" });
  }

  /** Rings the alarms up to this time, and then gives the feeder one round. */
  advanceTo(nowMs: number): void {
    this.#nowMs = nowMs;
    this.#ring();
    if (!this.#hasBacklog) return;
    this.#wake();
    this.#admit();
    this.#ring();
  }

  #ring(): void {
    for (const [key, atMs] of this.#alarms) {
      if (atMs > this.#nowMs) continue;
      this.#alarms.delete(key);
      this.#apply(this.#machine.rang(this.#tables, key, this.#facts()));
    }
  }

  #wake(): void {
    this.#flush();
    const { ids, wakeMs } = this.#feed({ type: "backlog.due" });
    if (ids.length > 0) this.#feed({ type: "backlog.inboxRead", ids });
    const timed = this.#rows
      .filter((row) => row.wakeMs !== null)
      .toSorted((one, other) => Number(one.wakeMs) - Number(other.wakeMs));
    const rows = timed.filter((row) => Number(row.wakeMs) <= this.#nowMs);
    if (rows.length > 0) this.#feed({ type: "backlog.wake", rows });
    if (wakeMs <= this.#nowMs)
      this.#feed({ type: "backlog.woken", next: timed[rows.length] ?? null, untilMs: this.#nowMs });
  }

  #admit(): void {
    this.#flush();
    const rows = this.#feed({ type: "backlog.plan" }).reads.flatMap(({ lane, after, limit }) =>
      this.#rows.filter((row) => row.lane === lane && row.number > after).slice(0, limit),
    );
    if (rows.length > 0) this.#feed({ type: "backlog.admit", rows });
  }

  #flush(): void {
    if (!this.#feed({ type: "backlog.isPending", deferred: 0 })) return;
    const { rows, receipts, deleted } = this.#feed({ type: "backlog.pending", required: [], ids: [], bytesMax: 0 });
    const taken = new Set(receipts.map(([, number]) => number));
    const added = rows.toSorted((one, other) => one.number - other.number);
    this.#rows = [...this.#rows, ...added].filter(({ number }) => !taken.has(number));
    this.#feed({ type: "backlog.written", flushed: this.#token, receipts, deleted });
  }

  /** The workload never repeats an id or a key, so only an operator's request needs rows. */
  #load(request: TaskRequest): Pick<BacklogFacts, "loaded"> {
    if (!this.#hasBacklog || request.type === "task.create" || "token" in request) return {};
    this.#flush();
    const lookup = this.#feed({ type: "backlog.lookup", request, lease: LEASE, caller: null, isBehind: false });
    const pages = new Map<string, readonly NewRow[]>();
    for (const [name, { lanes, limit }] of lookup?.pages ?? [])
      pages.set(name, this.#rows.filter(({ lane }) => lanes.includes(lane)).slice(0, limit));
    const loaded: LoadedRows = { ...indexed(this.#rows), pages, heads: [] };
    return { loaded };
  }

  #feed<Type extends keyof FeederCalls>(
    request: { readonly type: Type } & FeederRequest<Type>,
  ): FeederCalls[Type]["answer"] {
    const answer = this.#decide(request as unknown as TaskRequest, { isFeeder: true });
    return (answer as { readonly value: FeederCalls[Type]["answer"] }).value;
  }

  /** Returns null for a rejected request. */
  #decide(request: TaskRequest, more: Partial<BacklogFacts>): TaskAnswer | null {
    const proposal = { request, lease: LEASE, caller: null };
    const decision = this.#machine.decide(this.#tables, proposal, Object.assign(this.#facts(), more));
    if (!("answer" in decision)) return null;
    this.#apply(decision);
    return decision.answer;
  }

  #facts(): BacklogFacts {
    return { nowMs: this.#nowMs, token: () => ++this.#token };
  }

  #apply({ changes = [], notices = [], alarms = [] }: Effects<TaskNotice>): void {
    this.decisions += 1;
    for (const change of changes) this.#tables.apply(change, 0);
    for (const { key, afterMs } of alarms) {
      this.#alarms.delete(key);
      if (afterMs !== null) this.#alarms.set(key, this.#nowMs + afterMs);
    }
    for (const { content } of notices)
      for (const notice of content.type === "batch" ? content.notices.map(fullNotice) : [])
        if (notice.type === "task.assigned") this.assignments.push(notice.assignment);
  }
}
