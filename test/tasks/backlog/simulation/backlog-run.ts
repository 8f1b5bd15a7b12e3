/**
 * One seed: tasks are created directly and in transactions that end out of order, and are read and cancelled, while the
 * root changes and the table's statements are late or fail. Each accepted task must start once, unless it is cancelled.
 * Tasks under one limit keep their order, and the worker is not left idle while a task is due. Some attempts fail, and
 * their tasks keep count of them wherever they wait. With an even seed, tasks also snooze and are rescheduled.
 * `EndedUsers` uses the tasks that have ended.
 */
import { NO_CREATOR, NOT_CREATED } from "../../../../machines/tasks/backlog/contract.js";
import type { TaskNotice, TaskRequest, TaskWish } from "../../../../machines/tasks/requests.js";
import { termsOf } from "../../../../machines/tasks/rows.js";
import { sleep } from "../../../../src/base/async/sleep.js";
import type { Random } from "../../../../src/index.js";
import { seededRandom, SimulatedClock } from "../../../../src/testing/index.js";
import type { BrokenRule, SeedReport } from "../../../simulation/seed-worker.js";
import { pick } from "../../../coordination/simulation/stage.js";
import { bulkById } from "./bulk-calls.js";
import { EndedUsers } from "./ended-users.js";
import { type Accepted, answerIn } from "./model.js";
import { comesBefore, type Creation } from "./order.js";
import { Roots } from "./roots.js";
import { SimulatedTable } from "./simulated-table.js";

/**
 * `mail` and `note` have a worker, and share their limits. `held` is paused and its ids repeat, and `bulk` is cancelled in
 * bulk: both start only at the end.
 */
type TaskType = "mail" | "note" | "held" | "bulk";

const OPERATIONS = 40;
/** Half of them are beside the other operations, and the rest follow. */
const ENDED_OPERATIONS = 40;
/** Above what the windows of all lanes and the tasks that were fetched out of turn can hold. */
const HELD_MAX = 30;
const REST_MS = 20_000;
/** How long the worker may be idle beside a due task once the faults are over: a retry and a poll of the feeder. */
const IDLE_MAX_MS = 1_200;
/** A quarter of `tasksMax`. */
const REMINDERS = 12;
const RETRIES_MAX = 2;
const SERVED = ["mail", "note"];

export class BacklogRun {
  readonly journal: string[] = [];
  readonly #seed: number;
  readonly #random: Random;
  readonly #clock = new SimulatedClock();
  readonly #table: SimulatedTable;
  readonly #roots: Roots;
  readonly #ended: EndedUsers;
  readonly #accepted = new Map<string, Accepted>();
  readonly #broken: BrokenRule[] = [];
  /** The failures that have been sent. Null once attempts no longer fail. */
  #failures: Promise<unknown>[] | null = [];
  #ids = 0;
  #sweeps = 0;
  #events = 0;
  #running = 0;
  /** Since when no task has run, or the faults are over. */
  #idleSinceMs = 0;

  constructor(seed: number) {
    const [clock, random] = [this.#clock, seededRandom(seed)];
    this.#seed = seed;
    this.#random = random;
    this.#table = new SimulatedTable(clock, random);
    const port = { clock, random, table: this.#table, breaks: (what: string) => this.breaks(what) };
    this.#roots = new Roots({
      ...(seed % 5 === 0 && { slowShare: 0.4 }),
      ...port,
      told: (notice) => this.#told(notice),
    });
    this.#ended = new EndedUsers({
      ...port,
      roots: this.#roots,
      accepted: this.#accepted,
      note: (what) => this.#note(what),
      revive: (task) => this.#revive(task),
    });
  }

  breaks(what: string): void {
    this.#note(`BROKEN: ${what}`);
    this.#broken.push({ invariant: what.replace(/^\S*\d\S* /, "a task "), what, atMs: this.#clock.now() });
  }

  async run(): Promise<SeedReport> {
    let isOver = false;
    void this.#play()
      .catch((error: unknown) => this.breaks(String(error)))
      .then(() => (isOver = true));
    if (!(await this.#clock.runUntil(() => isOver || this.#broken.length > 0, { withinMs: 10 * REST_MS })))
      this.breaks("a request is never answered");
    const { terms } = this.#roots;
    const counts = {
      steps: this.#clock.steps,
      nodes: terms,
      calls: OPERATIONS + ENDED_OPERATIONS,
      handovers: terms - 1,
      recoveryMs: 0,
    };
    return { seed: this.#seed, broken: this.#broken, ...counts };
  }

  async #play(): Promise<void> {
    await this.#roots.begin();
    await this.#roots.send({ type: "type.pause", taskType: "held", reason: "" });
    await this.#register("w1", ["mail", "note", "held"]);
    const reminders = await this.#remind(this.#random() < 0.2 ? REMINDERS : 0);
    const operations: Promise<void>[] = [];
    for (let count = 0; count < OPERATIONS + ENDED_OPERATIONS / 2; count += 1) {
      const fail = (error: unknown): void => this.breaks(String(error));
      if (count < OPERATIONS) operations.push(this.#operate().catch(fail));
      if (count >= OPERATIONS - ENDED_OPERATIONS / 2) operations.push(this.#ended.operate().catch(fail));
      await sleep(this.#clock, this.#random() ** 3 * 120);
      if (this.#roots.held > HELD_MAX + reminders.length) this.breaks("the root holds too many tasks");
      if (this.#random() > 0.12) continue;
      this.#note("a new root");
      this.#roots.elect();
    }
    await Promise.all(operations);
    const failures = this.#failures ?? [];
    this.#failures = null;
    await Promise.all(failures);
    await this.#ended.redriveDead();
    this.#table.isCalm = true;
    this.#idleSinceMs = this.#clock.now();
    await this.#drain(SERVED);
    for (const id of reminders) await this.#roots.send({ type: "task.cancel", id, reason: "" });
    await this.#roots.send({ type: "type.resume", taskType: "held" });
    await this.#register("w2", ["bulk"]);
    await this.#drain([...SERVED, "held", "bulk"]);
    await this.#until("the backlog is not empty", () => this.#table.rows.length + this.#roots.held === 0);
    const counted = answerIn<"task.counted">(await this.#roots.send({ type: "task.stats" }));
    if (counted?.stats.backlog !== 0) this.breaks("the root counts rows that the table lacks");
    await this.#until("the records differ from the tasks", () => this.#ended.isRecorded());
  }

  /** Creates tasks that stay at the root and are due tomorrow, and returns their ids. */
  async #remind(count: number): Promise<readonly string[]> {
    const ids = Array.from({ length: count }, (_, index) => `r${index}`);
    for (const id of ids) {
      const task = { id, type: "mail", delayMs: 86_400_000, replace: { key: id } };
      await this.#roots.send({ type: "task.create", task });
    }
    return ids;
  }

  /** Odd seeds draw no number for this, so that those of the regression tests keep their histories. */
  #changesDueTime(chance: number): boolean {
    return this.#seed % 2 === 0 && this.#random() < chance;
  }

  #operate(): Promise<void> {
    if (this.#changesDueTime(0.15)) return this.#reschedule();
    const chance = this.#random();
    if (chance < 0.55) return this.#create();
    if (chance < 0.8) return this.#transact();
    if (chance < 0.9) return this.#describe();
    return chance < 0.97 ? this.#cancel() : this.#sweep();
  }

  #wish(): TaskWish {
    const type = pick<TaskType>(this.#random, "mail", "mail", "mail", "note", "held", "bulk");
    const few = (count: number): number => Math.floor(this.#random() * count);
    if (type === "held") return { id: `h${few(8)}`, type };
    const wish = { id: `t${++this.#ids}`, type };
    if (type === "note" || (type === "mail" && this.#random() < 0.3)) return this.#inSequence(wish, `k${few(2)}`);
    if (this.#random() < 0.15) return { ...wish, delayMs: 1 + few(1_500) };
    if (type === "mail" && this.#random() < 0.3) return { ...wish, fairKey: `f${few(2)}` };
    return type === "mail" && this.#random() < 0.6 ? { ...wish, limit: { key: `k${few(5)}`, max: 1 } } : wish;
  }

  #inSequence(wish: TaskWish, key: string): TaskWish {
    const limited = { ...wish, limit: { key, max: 1 }, priority: pick(this.#random, 0, 0, 0, 5) };
    const chance = this.#random();
    if (chance < 0.3) return { ...limited, runAtMs: 500 * Math.ceil(this.#clock.wallNow() / 500) };
    return chance < 0.4 ? { ...limited, delayMs: Math.ceil(this.#random() * 500) } : limited;
  }

  /** Call the result when the creation counts. */
  #begin(wish: TaskWish, isTransaction: boolean): () => Creation {
    const start = { wish, isTransaction, began: ++this.#events, beganMs: this.#clock.wallNow() };
    return () => ({ ...start, counted: ++this.#events, countedMs: this.#clock.wallNow() });
  }

  async #create(): Promise<void> {
    const task = this.#wish();
    const sentMs = this.#clock.now();
    const creation = this.#begin(task, false);
    const isTaken = this.#accepted.has(task.id);
    await this.#roots.send({ type: "task.create", task }, (outcome) => {
      if (outcome.status !== "answered") return this.breaks(`${task.id} was rejected: ${outcome.refusal.message}`);
      if (isTaken && answerIn(outcome)?.type === "task.created")
        this.breaks(`${task.id} is taken from its first writer`);
      const isOrdered = task.type === "mail" && task.delayMs === undefined && task.limit === undefined;
      this.#accept(creation(), isOrdered ? (task.fairKey ?? "") : null, sentMs);
    });
  }

  async #transact(): Promise<void> {
    const wish = this.#wish();
    const creation = this.#begin(wish, true);
    const calledMs = this.#clock.now();
    const commit = this.#table.insert({
      id: wish.id,
      task: [wish.type, termsOf(wish), null, NO_CREATOR, NOT_CREATED, null],
    });
    await sleep(this.#clock, this.#random() ** 2 * 800);
    if (this.#random() < 0.2) return;
    commit();
    this.#accept(creation(), null, Math.max(calledMs, this.#clock.now() - (wish.delayMs ?? 0)));
  }

  #accept(creation: Creation, lane: string | null, sinceMs: number): void {
    const { id, type, delayMs = 0, runAtMs = 0 } = creation.wish;
    this.#note(`${id} is accepted: ${JSON.stringify(creation)}`);
    const dueMs = Math.max(sinceMs + delayMs, runAtMs - this.#clock.wallNow() + this.#clock.now()) - 1;
    // The delay of a direct creation counts from its decision, which faults may hold up.
    const dueByMs = creation.isTransaction ? dueMs : Math.max(dueMs, this.#clock.now() + delayMs);
    const fate = type === "bulk" && this.#sweeps > 0 ? "either" : "runs";
    const history = { starts: 0, failures: 0, hasSnoozed: false, end: null };
    if (!this.#accepted.has(id)) this.#accepted.set(id, { type, creation, lane, dueMs, dueByMs, fate, ...history });
  }

  #revive(task: Accepted): void {
    task.end = null;
    task.starts = 0;
    task.fate = "runs";
    task.lane = null;
    task.dueMs = 0;
    task.dueByMs = 0;
    task.failures = 0;
  }

  #any(types: readonly string[]): readonly [string, Accepted] | undefined {
    const all = [...this.#accepted].filter(([, { type }]) => types.includes(type));
    return all[all.length - 1 - Math.floor(this.#random() ** 2 * all.length)];
  }

  async #describe(): Promise<void> {
    const [id, task] = this.#any([...SERVED, "held", "bulk"]) ?? [];
    if (id !== undefined && task !== undefined) await this.#find({ type: "task.describe", id }, id, task);
  }

  async #cancel(): Promise<void> {
    const [id, task] = this.#any(SERVED) ?? [];
    if (id !== undefined && task !== undefined) await this.#find({ type: "task.cancel", id, reason: "" }, id, task);
  }

  /** Prefers a task that is not due. Under its limit, it then counts as created by this request. */
  async #reschedule(): Promise<void> {
    const isDelayed = (task: Accepted): boolean =>
      isWaiting(task) && task.end === null && task.dueMs > this.#clock.now();
    const delayed = [...this.#accepted].filter(([, task]) => SERVED.includes(task.type) && isDelayed(task));
    const [id, task] = delayed[Math.floor(this.#random() * (delayed.length + 1))] ?? this.#any(SERVED) ?? [];
    if (id === undefined || task === undefined) return;
    const delayMs = pick(this.#random, 0, Math.floor(this.#random() * 1_500));
    const dueMs = this.#clock.now() + delayMs - 1;
    const creation = this.#begin({ ...task.creation.wish, runAtMs: 0, delayMs }, false);
    await this.#roots.send({ type: "task.reschedule", task: id, delayMs, reason: "" }, (outcome) => {
      if (answerIn<"task.rescheduled">(outcome)?.isChanged !== true) {
        if (isDelayed(task) && !task.creation.isTransaction) this.breaks(`${id} is delayed, and not rescheduled`);
        return;
      }
      this.#note(`${id} is rescheduled by ${delayMs} ms`);
      if (!isWaiting(task)) this.breaks(`${id} is rescheduled in a wrong state`);
      task.creation = creation();
      task.lane = null;
      task.dueMs = dueMs;
      task.dueByMs = this.#clock.now() + delayMs;
    });
  }

  async #find(request: TaskRequest, id: string, task: Accepted): Promise<void> {
    await this.#roots.send(request, (outcome) => {
      if (answerIn<"task.cancelled">(outcome)?.state === "cancelled") task.end = "cancelled";
      if (task.starts > 0 || task.fate !== "runs") return;
      if (outcome.status === "refused") this.breaks(`${id} is not found`);
      else if (request.type === "task.cancel") task.fate = "cancelled";
    });
  }

  async #sweep(): Promise<void> {
    const targets = [...this.#accepted.values()].filter(({ type }) => type === "bulk");
    for (const task of targets) if (task.fate === "runs") task.fate = "either";
    this.#sweeps += 1;
    const request = { action: "cancel", filter: { state: null, taskType: "bulk" }, reason: "", limit: 2 } as const;
    await bulkById(this.#roots, request);
    for (const task of targets) task.fate = "cancelled";
    this.#sweeps -= 1;
  }

  #told(notice: TaskNotice): void {
    if (notice.type !== "task.assigned") return;
    const { id, token, attempt } = notice.assignment;
    this.#note(`${id} starts`);
    this.#checkStart(id, attempt);
    this.#running += 1;
    this.#clock.setTimeout(() => void this.#settle(id, token), this.#random() * (this.#table.isCalm ? 5 : 150));
  }

  /** Some tasks with a limit are given back, as at a stop. */
  async #settle(id: string, token: number): Promise<void> {
    const task = this.#accepted.get(id);
    if (task !== undefined && SERVED.includes(task.type) && this.#failures !== null && this.#changesDueTime(0.2))
      return void this.#failures.push(this.#fail(task, token, "snoozes"));
    if (task !== undefined && this.#failures !== null && this.#random() < 0.3) {
      const mayDie = task.type === "mail" && task.creation.wish.limit === undefined;
      const mayRetry = SERVED.includes(task.type) && task.failures < RETRIES_MAX;
      const isFinal = mayDie && (!mayRetry || this.#random() < 0.5);
      if (isFinal || mayRetry) return void this.#failures.push(this.#fail(task, token, isFinal ? "dies" : "fails"));
    }
    const isReleased = task?.creation.wish.limit !== undefined && this.#random() < 0.15;
    const request: TaskRequest = isReleased
      ? { type: "task.release", token, isDeclined: false }
      : { type: "task.complete", token };
    await this.#roots.send(request, (outcome) => {
      this.#running -= 1;
      this.#idleSinceMs = this.#clock.now();
      if (task === undefined || answerIn(outcome)?.type !== "claim.noted") return;
      this.#note(`${id} is ${isReleased ? "released" : "completed"}`);
      if (isReleased) task.starts -= 1;
      else task.end = "completed";
    });
  }

  async #fail(task: Accepted, token: number, how: "dies" | "fails" | "snoozes"): Promise<void> {
    const isFinal = how === "dies";
    const snoozed = how === "snoozes" && ({ isSnooze: true } as const);
    const retryAfterMs = 1 + Math.floor(this.#random() * 1_500);
    const dueMs = this.#clock.now() + retryAfterMs - 1;
    const error = { message: "no paper", retryAfterMs };
    await this.#roots.send({ type: "task.fail", token, error, isFinal, ...snoozed }, (outcome) => {
      this.#running -= 1;
      this.#idleSinceMs = this.#clock.now();
      if (answerIn(outcome)?.type !== (how === "snoozes" ? "claim.snoozed" : "claim.noted")) return;
      this.#note(`${task.creation.wish.id} ${how}${isFinal ? "" : ` for ${retryAfterMs} ms`}`);
      if (isFinal) {
        task.end = "dead";
        return;
      }
      task.starts -= 1;
      if (how === "snoozes") task.hasSnoozed = true;
      else task.failures += 1;
      task.dueMs = dueMs;
      task.dueByMs = this.#clock.now() + retryAfterMs;
    });
  }

  #checkStart(id: string, attempt: number): void {
    const task = this.#accepted.get(id);
    if (task === undefined) return this.breaks(`${id} starts, but was never accepted`);
    if (task.fate === "cancelled") this.breaks(`${id} starts after it was cancelled`);
    if (this.#clock.now() < task.dueMs) this.breaks(`${id} starts before it is due`);
    if (attempt !== task.failures + 1) this.breaks(`${id} starts with the wrong attempt`);
    const waits = (each: Accepted): boolean => each.lane === task.lane && isInLine(each);
    if (++task.starts > 1) return this.breaks(`${id} starts twice`);
    if (task.failures > 0 || task.hasSnoozed) return;
    const all = [...this.#accepted.values()];
    if (task.lane !== null && all.slice(0, all.indexOf(task)).some(waits)) this.breaks(`${id} overtakes its lane`);
    const passed = all.find((each) => isInLine(each) && comesBefore(each.creation, task.creation));
    if (passed !== undefined) this.breaks(`${id} overtakes an earlier task of its limit`);
  }

  #checkIdle(): void {
    const sinceMs = this.#clock.now() - IDLE_MAX_MS;
    if (this.#running > 0 || this.#idleSinceMs > sinceMs) return;
    for (const [id, task] of this.#accepted)
      if (SERVED.includes(task.type) && isWaiting(task) && task.dueByMs < sinceMs)
        return this.breaks(`${id} is due, and its worker is idle`);
  }

  async #register(worker: string, types: readonly TaskType[]): Promise<void> {
    await this.#roots.send({ type: "worker.register", worker, types, capabilities: {}, slots: 1, isPulling: false });
  }

  #drain(types: readonly string[]): Promise<void> {
    const isDone = ({ type, starts, fate }: Accepted): boolean =>
      !types.includes(type) || starts > 0 || fate !== "runs";
    const isDrained = (): boolean => this.#table.inbox.length === 0 && [...this.#accepted.values()].every(isDone);
    return this.#until(`a task of the types ${types.join()} never starts`, isDrained);
  }

  async #until(fault: string, holds: () => boolean): Promise<void> {
    for (const endMs = this.#clock.now() + REST_MS; !holds(); await sleep(this.#clock, 100)) {
      if (this.#clock.now() > endMs) return this.breaks(fault);
      this.#checkIdle();
    }
  }

  #note(what: string): void {
    this.journal.push(`${this.#clock.now().toFixed(0)} ${what}`);
  }
}

function isWaiting({ starts, fate }: Accepted): boolean {
  return starts === 0 && fate === "runs";
}

/** A retry or a snoozed task may be overtaken. */
function isInLine(task: Accepted): boolean {
  return isWaiting(task) && task.failures === 0 && !task.hasSnoozed;
}
