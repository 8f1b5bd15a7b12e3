/** Chooses the calls of a run. */
import type { Random } from "../../../src/time/clock.js";
import { pick } from "../../workflows/simulation/dags.js";
import type { Callers, Result, Send } from "./callers.js";
import type { Cluster, Member } from "./cluster.js";
import type { Effects } from "./effects.js";
import type { History } from "./history.js";
import type { Invariant } from "./journal.js";
import type { CallType, RecorderEvent } from "./machine.js";

export interface WorkloadOptions {
  readonly random: Random;
  readonly history: History;
  readonly effects: Effects;
  readonly cluster: Cluster;
  readonly callers: Callers;
}

/** A type that is listed twice is sent twice as often. */
const TYPES: readonly CallType[] = [
  ...(["add", "fail", "disarm", "forget", "abandon"] as const),
  ...(["arm", "remind", "work", "tell", "arm", "remind", "work", "tell", "tell"] as const),
];
const CALM_TIMEOUT_MS = 30_000;

export class Workload {
  /** The last one is created late, or never. */
  readonly ids = ["a", "b", "c", "d"];
  readonly #options: WorkloadOptions;
  readonly #sends: Send[] = [];
  readonly #waiting = new Set<{ readonly caller: Member }>();
  readonly #watches = new AbortController();

  constructor(options: WorkloadOptions) {
    this.#options = options;
  }

  begin(): void {
    const { callers, cluster } = this.#options;
    const client = cluster.clients[0] as Member;
    for (const id of this.ids.slice(0, -1)) void this.#track(client, callers.create(client, id, CALM_TIMEOUT_MS));
    if (this.#options.random() < 0.3) void callers.watch(client, "a", this.#watches.signal);
  }

  end(): void {
    this.#watches.abort();
  }

  /** Makes one call from a client or, less often, from a host. */
  act(): void {
    const { cluster, random } = this.#options;
    const caller = this.#pick(random() < 0.75 ? cluster.clients : cluster.hosts);
    if (caller.process.isAlive && !caller.process.isPaused) void this.#track(caller, this.#call(caller));
  }

  /** Sends an event that has to be answered, to an actor that exists. */
  add(caller: Member, preferred?: string): Promise<Result> {
    const existing = [...this.#options.history.actors.keys()];
    if (existing.length === 0) return Promise.resolve("answered");
    const id = existing.find((each) => each === preferred) ?? this.#pick(existing);
    return this.#track(caller, this.#options.callers.send(caller, this.#newSend(id, "add"), CALM_TIMEOUT_MS));
  }

  fail(caller: Member, id: string): void {
    void this.#track(caller, this.#options.callers.send(caller, this.#newSend(id, "fail"), CALM_TIMEOUT_MS));
  }

  unanswered(): readonly [Invariant, string] | null {
    for (const { caller } of this.#waiting) {
      if (caller.process.isAlive) return ["heals", `a call of ${caller.name} does not end`];
    }
    return null;
  }

  #call(caller: Member): Promise<Result> {
    const { callers, random, history } = this.#options;
    const id = this.#pick(this.ids);
    const timeoutMs = this.#pick([30, 500, 3_000, 10_000, 10_000]);
    const keyed = this.#sends.filter(({ hasKey }) => hasKey).slice(-4);
    const choice = random();
    if (choice < (history.actors.has(id) ? 0.02 : 0.3)) return callers.create(caller, id, timeoutMs);
    if (history.actors.get(id)?.row.status === "paused" && choice < 0.5) return callers.resume(caller, id, timeoutMs);
    if (choice > 0.9) return callers.get(caller, id, timeoutMs);
    if (choice > 0.75 && keyed.length > 0) return callers.send(caller, this.#pick(keyed), timeoutMs);
    return callers.send(caller, this.#newSend(id, random() < 0.02 ? "finish" : this.#pick(TYPES)), timeoutMs);
  }

  #newSend(id: string, type: CallType): Send {
    const { random, effects } = this.#options;
    const op = `op${this.#sends.length}`;
    const event: RecorderEvent = { type, op, ...this.#details(id, type) };
    if (random() < 0.2) {
      const failures = this.#pick([1, 2, 4]);
      for (const each of ["alarm", "reminder", this.#pick(["run", "result"])])
        effects.failures.set(`${each} ${op}`, failures);
      effects.failures.set(`message ${op}.1`, failures);
    }
    const send = { id, event, hasKey: random() < 0.5 };
    this.#sends.push(send);
    return send;
  }

  #details(id: string, type: CallType): Pick<RecorderEvent, "ms" | "other"> {
    if (type === "arm" || type === "remind" || type === "work") return { ms: this.#pick([0, 10, 100, 500, 1_200]) };
    if (type === "tell" || type === "fail") return { other: this.#pick(this.ids) };
    if (type !== "forget") return {};
    return { other: this.#sends.findLast((send) => send.id === id && send.event.type === "remind")?.event.op ?? "" };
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
