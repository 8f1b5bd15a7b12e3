/** Makes calls to the actors, and checks each answer against the history. */
import { isDeepStrictEqual } from "node:util";
import { type ActorAnswer, ActorError, type ActorsOf, type ActorView } from "../../../src/actors.js";
import { codeOf, textOf } from "../../../src/base/mishaps.js";
import { nameOf, type RecorderContext, type RecorderEvent } from "./events.js";
import type { History, Mark } from "./history.js";
import type { Journal, Problem } from "./journal.js";
import type { Settings } from "./settings.js";

/** A node or client that calls actors. */
export interface Caller {
  readonly name: string;
  readonly actors: ActorsOf;
}

export interface Send {
  readonly id: string;
  readonly event: RecorderEvent;
  /** Only such a send may be repeated. */
  readonly hasKey: boolean;
  /** Whether it has the option `create`. */
  readonly mayCreate?: boolean;
}

/** `answered`, or the code of the error. */
export type Result = string;

/** What any call may end with while faults last. */
const EXPECTED: ReadonlySet<string> = new Set([
  "ACTOR_UNAVAILABLE",
  "ACTOR_KIND_UNKNOWN",
  "ACTOR_TOO_NEW",
  "NODE_ENDED",
]);

export class Callers {
  calls = 0;
  /** Set while no message is lost or late and no shard moves, so that no call has a reason to be repeated. */
  isUndisturbed = false;
  /** What the watch of each actor has seen last. */
  readonly #watched = new Map<string, ActorView>();
  readonly #settings: Settings;
  readonly #history: History;
  readonly #journal: Journal;
  /** For each event: how many of its calls have not been told `notStarted`. */
  readonly #possible = new Map<string, number>();
  /** The events that got an answer that was no duplicate's. */
  readonly #firsts = new Set<string>();
  /** For each caller and actor: the acknowledged events, with the numbers of their calls. */
  readonly #acknowledged = new Map<string, (readonly [call: number, name: string])[]>();

  constructor(history: History, journal: Journal, settings: Settings) {
    this.#settings = settings;
    this.#history = history;
    this.#journal = journal;
  }

  create(caller: Caller, id: string, timeoutMs: number): Promise<Result> {
    const life = `create${this.calls}`;
    return this.#call(caller, id, life, async (check) => {
      const input = { id, life, ballast: "x".repeat(this.#settings.ballastBytes) };
      const answer = check(await caller.actors.create(id, input, { timeoutMs, idempotencyKey: life }));
      if (answer.isDuplicate || (answer.context as RecorderContext).life === life) return;
      this.#journal.violated("linearizable", `${life} claims to have created ${id}, and another call did`);
    });
  }

  delete(caller: Caller, id: string, timeoutMs: number): Promise<Result> {
    const key = `delete${this.calls}`;
    return this.#call(caller, id, key, async (_check, mark) => {
      const wasFound = await caller.actors.delete(id, { timeoutMs, idempotencyKey: key });
      if (wasFound ? this.#history.keys.has(key) : this.#wasAbsent(id, mark)) return;
      this.#journal.violated("deletion", `${key} of ${id} answered ${wasFound}`);
    });
  }

  get(caller: Caller, id: string, timeoutMs: number): Promise<Result> {
    return this.#call(caller, id, "get", async (check, mark) => {
      const view = await caller.actors.get(id, { timeoutMs });
      if (view !== null) check({ ...view, isDuplicate: false });
      else if (!this.#wasAbsent(id, mark)) this.#journal.violated("linearizable", `get did not find ${id}`);
    });
  }

  resume(caller: Caller, id: string, timeoutMs: number): Promise<Result> {
    return this.#call(caller, id, "resume", async (check) => {
      check({ ...(await caller.actors.resume(id, { timeoutMs })), isDuplicate: false });
    });
  }

  send(caller: Caller, { id, event, hasKey, mayCreate }: Send, timeoutMs: number): Promise<Result> {
    const name = nameOf(event);
    const isRepeated = this.#possible.has(name);
    const number = this.calls;
    this.#count(name, 1);
    return this.#call(caller, id, name, async (check, mark) => {
      const create = { input: { id, life: `create-${name}`, ballast: "x".repeat(this.#settings.ballastBytes) } };
      const options = { timeoutMs, ...(hasKey && { idempotencyKey: name }), ...(mayCreate === true && { create }) };
      const answer = await caller.actors.send(id, event, options).catch((error: unknown) => {
        if (error instanceof ActorError && error.outcome === "notStarted") this.#count(name, -1);
        throw error;
      });
      check(answer);
      // Without a key of its own, a caller is not told that a fault made it repeat the call.
      if (hasKey || this.isUndisturbed) this.#checkOwn(name, answer, isRepeated);
      if (this.#history.hasRestartedSince(mark)) return;
      this.#checkFirst(name, answer);
      if (!(answer.context as RecorderContext).log.some((entry) => nameOf(entry) === name)) {
        // Keys outlive their actor, so a deleted one may have applied the event.
        if (answer.isDuplicate && this.#history.wasDeletedSince(id, 0)) return;
        // The same for a repeat under a generated key, which is not marked as a duplicate.
        if (!hasKey && this.#history.wasDeletedSince(id, mark.deletions)) return;
        this.#journal.violated("linearizable", `${name} was acknowledged, and is not in the history`);
      } else if (!isRepeated && !hasKey) this.#checkOrder(`${caller.name} ${id}`, number, name);
    });
  }

  /** Follows an actor until the signal aborts. */
  watch(caller: Caller, id: string, signal: AbortSignal): Promise<Result> {
    return this.#call(caller, id, "watch", async (_check, first) => {
      let mark = first;
      for await (const change of caller.actors.watch(id, { signal })) {
        this.#history.checkView(change, `a watch of ${id}`, mark);
        const last = this.#watched.get(id)?.revision ?? Infinity;
        if (this.isUndisturbed && change.revision > last + 1) {
          this.#journal.violated("watch", `a watch of ${id} skips from revision ${last} to ${change.revision}`);
        }
        this.#watched.set(id, change);
        mark = { ...mark, life: (change.context as RecorderContext).life, revision: change.revision + 1 };
      }
    });
  }

  /** Null if the watch of the actor has seen its last stored event. */
  watchBehind(id: string): Problem {
    const seen = (this.#watched.get(id)?.context as RecorderContext | undefined)?.log;
    if (seen !== undefined && isDeepStrictEqual(seen.at(-1), this.#history.actors.get(id)?.log.at(-1))) return null;
    return ["watch", `a watch of ${id} does not reach the stored state`];
  }

  /** Call it when no message is in flight. */
  deadLetters(caller: Caller, timeoutMs: number): Promise<Result> {
    return this.#call(caller, "", "deadLetters", async () => {
      const listed = new Set(
        (await caller.actors.deadLetters({ timeoutMs })).map(({ event }) => (event as RecorderEvent).op),
      );
      const missing = [...this.#history.deadLetters].find((op) => !listed.has(op));
      if (missing !== undefined) this.#journal.violated("messages", `the dead letter ${missing} is not listed`);
    });
  }

  /** Call it when nothing is in flight any more. */
  checkRejected(): void {
    for (const [name, possible] of this.#possible) {
      if (possible > 0 || !this.#history.places.has(name)) continue;
      this.#journal.violated("once-per-key", `${name} was reported as not started, and was applied`);
    }
  }

  async #call(
    caller: Caller,
    id: string,
    name: string,
    call: (check: (answer: ActorAnswer) => ActorAnswer, mark: Mark) => Promise<void>,
  ): Promise<Result> {
    const what = `${name} of ${caller.name} at ${id}`;
    const mark = this.#history.mark(id);
    this.calls++;
    this.#journal.note(`call: ${what}`);
    try {
      await call((answer) => (this.#history.checkView(answer, `the answer to ${what}`, mark), answer), mark);
      this.#journal.note(`answered: ${what}`);
      return "answered";
    } catch (error) {
      this.#journal.note(`rejected: ${what}: ${textOf(error)}`);
      if (!this.#isJustified(codeOf(error), id, name, mark)) {
        this.#journal.violated("linearizable", `${what} was rejected with ${codeOf(error)}: ${textOf(error)}`);
      }
      return codeOf(error);
    }
  }

  #isJustified(code: string, id: string, name: string, mark: Mark): boolean {
    const isGone = this.#history.wasDeletedSince(id, mark.deletions) || this.#history.hasRestartedSince(mark);
    if (code === "ACTOR_NOT_FOUND") return this.#wasAbsent(id, mark);
    if (code === "ACTOR_DONE") return isGone || this.#history.actors.get(id)?.row.status === "done";
    if (code === "ACTOR_STEP_FAILED") return name.startsWith("fail");
    if (code === "ACTOR_TOO_LARGE") return name.startsWith("bloat") || name.startsWith("tell oversized");
    if (code === "ACTOR_OVERLOADED") return this.#settings.limits.maxPending !== undefined;
    if (code === "ACTOR_PAUSED") return isGone || this.#history.actors.get(id)?.wasPaused === true;
    return EXPECTED.has(code);
  }

  /** Whether the id had no actor at some time since the mark. */
  #wasAbsent(id: string, mark: Mark): boolean {
    const history = this.#history;
    return mark.life === undefined || history.wasDeletedSince(id, mark.deletions) || history.hasRestartedSince(mark);
  }

  #count(name: string, change: number): void {
    this.#possible.set(name, (this.#possible.get(name) ?? 0) + change);
  }

  #checkFirst(name: string, { isDuplicate }: ActorAnswer): void {
    if (isDuplicate || this.#history.lost.has(name)) return;
    if (this.#firsts.has(name)) this.#journal.violated("once-per-key", `two answers to ${name} claim to be the first`);
    this.#firsts.add(name);
  }

  #checkOwn(name: string, { isDuplicate, context }: ActorAnswer, isRepeated: boolean): void {
    const last = (context as RecorderContext).log.at(-1);
    if (!isDuplicate && (last === undefined || nameOf(last) !== name)) {
      this.#journal.violated("own-answer", `the answer to ${name} is not the state right after that event`);
    } else if (isDuplicate && !isRepeated && this.isUndisturbed) {
      this.#journal.violated("own-answer", `${name} was sent once, and answered as a duplicate`);
    }
  }

  #checkOrder(pair: string, call: number, name: string): void {
    if (!this.#history.places.has(name)) return;
    const acknowledged = this.#acknowledged.get(pair) ?? [];
    const placeOf = (each: string): number => this.#history.places.get(each) ?? 0;
    for (const [otherCall, other] of acknowledged) {
      if (this.#history.lost.has(other) || otherCall < call === placeOf(other) < placeOf(name)) continue;
      this.#journal.violated("linearizable", `${name} and ${other} of one caller were applied out of order`);
    }
    this.#acknowledged.set(pair, [...acknowledged, [call, name]]);
  }
}
