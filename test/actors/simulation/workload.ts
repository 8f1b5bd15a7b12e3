/** Chooses the calls of a run. */
import type { Random } from "../../../src/base/time/clock.js";
import { pick } from "../../workflows/simulation/dags.js";
import type { Callers, Result, Send } from "./callers.js";
import type { Cluster, Member } from "./cluster.js";
import type { Effects } from "./effects.js";
import type { CallType, Details, RecorderEvent } from "./events.js";
import type { History } from "./history.js";
import type { Problem } from "./journal.js";

export interface WorkloadOptions {
  readonly random: Random;
  readonly history: History;
  readonly effects: Effects;
  readonly cluster: Cluster;
  readonly callers: Callers;
  /** Whether actors are deleted and created again, and finish more often. */
  readonly isDeleting: boolean;
}

/** A run uses some of these groups, so that their events meet often. A type that is listed twice is sent twice as often. */
const FEATURES: readonly (readonly CallType[])[] = [
  ["arm", "arm", "disarm", "remind", "remind", "forget"],
  ["work", "work", "work", "abandon", "bloat"],
  ["tell", "tell", "tell", "tell"],
  ["hire", "hire", "dismiss", "spawn", "spawn", "stop"],
];
const TIMED: ReadonlySet<CallType> = new Set(["arm", "remind", "work", "hire", "spawn"]);
const CALM_TIMEOUT_MS = 30_000;

export class Workload {
  /** The last one is created late, or never. */
  readonly ids = ["a", "b", "c", "d"];
  readonly #options: WorkloadOptions;
  readonly #types: readonly CallType[];
  readonly #sends: Send[] = [];
  readonly #waiting = new Set<{ readonly caller: Member }>();
  readonly #watches = new AbortController();

  constructor(options: WorkloadOptions) {
    this.#options = options;
    this.#types = ["add", "fail", ...FEATURES.filter(() => options.random() < 0.6).flat()];
  }

  begin(): void {
    const { callers, cluster } = this.#options;
    const client = cluster.clients[0] as Member;
    for (const id of this.ids.slice(0, -1)) void this.#track(client, callers.create(client, id, CALM_TIMEOUT_MS));
  }

  end(): void {
    this.#watches.abort();
  }

  /** Makes one call from a client or, less often, from a host. */
  act(): void {
    const { cluster, random } = this.#options;
    const caller = this.#pick(random() < 0.75 ? cluster.clients : cluster.hosts);
    if (isRunning(caller)) void this.#track(caller, this.#call(caller));
  }

  /** Sends an event that has to be answered, to an actor that exists. */
  add(caller: Member, preferred?: string): Promise<Result> {
    const existing = [...this.#options.history.actors.keys()];
    if (existing.length === 0) return Promise.resolve("answered");
    const id = existing.find((each) => each === preferred) ?? this.#pick(existing);
    return this.#track(caller, this.#options.callers.send(caller, this.#newSend(id, "add"), CALM_TIMEOUT_MS));
  }

  /** Sends an event for which nothing is made to fail. Its `op` begins with the label. */
  send(caller: Member, id: string, type: CallType, details: Details = {}, label = "op"): Promise<Result> {
    const event = { type, op: `${label}${this.#sends.length}`, ...this.#details(id, type), ...details };
    const send = { id, event, hasKey: type === "finish" || this.#options.random() < 0.5 };
    this.#sends.push(send);
    return this.#track(caller, this.#options.callers.send(caller, send, CALM_TIMEOUT_MS));
  }

  /** Sends the latest events that have keys again. */
  repeat(caller: Member, count: number): void {
    for (const send of this.#sends.filter(({ hasKey }) => hasKey).slice(-count)) {
      void this.#track(caller, this.#options.callers.send(caller, send, CALM_TIMEOUT_MS));
    }
  }

  /** The `op` of the latest event. */
  get lastOp(): string {
    return this.#sends.at(-1)?.event.op ?? "";
  }

  watch(caller: Member, id: string): void {
    void this.#options.callers.watch(caller, id, this.#watches.signal);
  }

  /** Resumes a paused actor, or deletes it with its parked messages. */
  endPause(caller: Member, id: string): Promise<Result> {
    const { callers, random, isDeleting } = this.#options;
    const isDeleted = isDeleting && random() < 0.7;
    return this.#track(
      caller,
      isDeleted ? this.#delete(caller, id, CALM_TIMEOUT_MS) : callers.resume(caller, id, CALM_TIMEOUT_MS),
    );
  }

  unanswered(): Problem {
    for (const { caller } of this.#waiting) {
      if (caller.process.isAlive) return ["heals", `a call of ${caller.name} does not end`];
    }
    return null;
  }

  #call(caller: Member): Promise<Result> {
    const { callers, random, history, isDeleting } = this.#options;
    const id = this.#pick(this.ids);
    const timeoutMs = this.#pick([30, 500, 3_000, 10_000, 10_000]);
    const keyed = this.#sends.filter(({ hasKey }) => hasKey).slice(-4);
    const choice = random();
    const status = history.actors.get(id)?.row.status;
    if (isDeleting && random() < (status === "paused" ? 0.4 : 0.07)) return this.#delete(caller, id, timeoutMs);
    if (choice < (status === undefined ? 0.3 : 0.02)) return callers.create(caller, id, timeoutMs);
    if (status === "paused" && choice < 0.5) return callers.resume(caller, id, timeoutMs);
    if (choice > 0.9) return callers.get(caller, id, timeoutMs);
    if (choice > 0.75 && keyed.length > 0) return callers.send(caller, this.#pick(keyed), timeoutMs);
    const type = random() < (isDeleting ? 0.05 : 0.02) ? "finish" : this.#pick(this.#types);
    return callers.send(caller, this.#newSend(id, type), timeoutMs);
  }

  /** The caller may create the id again at once, or another caller may, so that both can share a commit. */
  #delete(caller: Member, id: string, timeoutMs: number): Promise<Result> {
    const { callers, cluster, random } = this.#options;
    const deleted = callers.delete(caller, id, timeoutMs);
    const creator = this.#pick([caller, ...cluster.clients]);
    if (random() < 0.7 && isRunning(creator)) void this.#track(creator, callers.create(creator, id, timeoutMs));
    return deleted;
  }

  #newSend(id: string, type: CallType): Send {
    const { random, effects } = this.#options;
    const op = `op${this.#sends.length}`;
    const event: RecorderEvent = { type, op, ...this.#details(id, type) };
    if (random() < 0.2) {
      const failures = this.#pick([1, 2, 4]);
      for (const each of ["alarm", "reminder", this.#pick(["run", "result", "progress", "report"])])
        effects.failures.set(`${each} ${op}`, failures);
      effects.failures.set(`message ${op}.1`, failures);
    }
    // The history knows a `finish` by its key.
    const hasKey = type === "finish" || random() < 0.5;
    // The history finds an actor that is created and deleted in one commit only by the key of a `create`.
    const mayCreate = !this.#options.isDeleting && id === this.ids.at(-1) && this.#sends.length % 2 === 0;
    const send = { id, event, hasKey, mayCreate };
    this.#sends.push(send);
    return send;
  }

  #details(id: string, type: CallType): Details {
    if (TIMED.has(type)) return { ms: this.#pick([0, 10, 100, 500, 1_200]) };
    if (type === "tell" || type === "fail") return { other: this.#pick(this.ids) };
    if (type !== "forget" && type !== "stop") return {};
    const started = type === "forget" ? "remind" : "spawn";
    return { other: this.#sends.findLast((send) => send.id === id && send.event.type === started)?.event.op ?? "" };
  }

  async #track(caller: Member, call: Promise<Result>): Promise<Result> {
    const waiting = { caller };
    this.#waiting.add(waiting);
    const result = await call;
    this.#waiting.delete(waiting);
    return result;
  }

  #pick<Item>(items: readonly Item[]): Item {
    return pick(this.#options.random, items);
  }
}

export function isRunning({ process }: Member): boolean {
  return process.isAlive && !process.isPaused;
}
