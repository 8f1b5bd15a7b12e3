/** Makes calls to the actors, and checks each answer against the history. */
import { type ActorAnswer, ActorError, type ActorsOf } from "../../../src/actors.js";
import { codeOf, textOf } from "../../../src/mishaps.js";
import type { History } from "./history.js";
import type { Journal } from "./journal.js";
import { nameOf, type RecorderContext, type RecorderEvent } from "./machine.js";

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
  readonly #history: History;
  readonly #journal: Journal;
  /** For each event: how many of its calls have not been told `notStarted`. */
  readonly #possible = new Map<string, number>();
  /** The events that got an answer that was no duplicate's. */
  readonly #firsts = new Set<string>();
  /** For each caller and actor: the acknowledged events, with the numbers of their calls. */
  readonly #acknowledged = new Map<string, (readonly [call: number, name: string])[]>();

  constructor(history: History, journal: Journal) {
    this.#history = history;
    this.#journal = journal;
  }

  create(caller: Caller, id: string, timeoutMs: number): Promise<Result> {
    return this.#call(caller, id, "create", async (check) => {
      this.#checkFirst(`create ${id}`, check(await caller.actors.create(id, id, { timeoutMs })));
    });
  }

  get(caller: Caller, id: string, timeoutMs: number): Promise<Result> {
    const existed = this.#history.actors.has(id);
    return this.#call(caller, id, "get", async (check) => {
      const view = await caller.actors.get(id, { timeoutMs });
      if (view !== null) check({ ...view, isDuplicate: false });
      else if (existed) this.#journal.violated("linearizable", `get did not find ${id}`);
    });
  }

  resume(caller: Caller, id: string, timeoutMs: number): Promise<Result> {
    return this.#call(caller, id, "resume", async (check) => {
      check({ ...(await caller.actors.resume(id, { timeoutMs })), isDuplicate: false });
    });
  }

  send(caller: Caller, { id, event, hasKey }: Send, timeoutMs: number): Promise<Result> {
    const name = nameOf(event);
    const isRepeated = this.#possible.has(name);
    const number = this.calls;
    this.#count(name, 1);
    return this.#call(caller, id, name, async (check) => {
      const options = { timeoutMs, ...(hasKey && { idempotencyKey: event.op }) };
      const answer = await caller.actors.send(id, event, options).catch((error: unknown) => {
        if (error instanceof ActorError && error.outcome === "notStarted") this.#count(name, -1);
        throw error;
      });
      this.#checkFirst(name, check(answer));
      if (!(answer.context as RecorderContext).log.some((entry) => nameOf(entry) === name)) {
        this.#journal.violated("linearizable", `${name} was acknowledged, and is not in the history`);
      } else if (!isRepeated && !hasKey) this.#checkOrder(`${caller.name} ${id}`, number, name);
    });
  }

  /** Follows an actor until the signal aborts. */
  watch(caller: Caller, id: string, signal: AbortSignal): Promise<Result> {
    return this.#call(caller, id, "watch", async () => {
      let revision = 0;
      for await (const change of caller.actors.watch(id, { signal })) {
        this.#history.checkView(change, `a watch of ${id}`, revision + 1);
        ({ revision } = change);
      }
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
    call: (check: (answer: ActorAnswer) => ActorAnswer) => Promise<void>,
  ): Promise<Result> {
    const what = `${name} of ${caller.name} at ${id}`;
    const revision = this.#history.actors.get(id)?.row.revision ?? 0;
    this.calls++;
    this.#journal.note(`call: ${what}`);
    try {
      await call((answer) => (this.#history.checkView(answer, `the answer to ${what}`, revision), answer));
      this.#journal.note(`answered: ${what}`);
      return "answered";
    } catch (error) {
      this.#journal.note(`rejected: ${what}: ${textOf(error)}`);
      if (!this.#isJustified(codeOf(error), id, name, revision)) {
        this.#journal.violated("linearizable", `${what} was rejected with ${codeOf(error)}: ${textOf(error)}`);
      }
      return codeOf(error);
    }
  }

  #isJustified(code: string, id: string, name: string, revisionBefore: number): boolean {
    if (code === "ACTOR_NOT_FOUND") return revisionBefore === 0;
    if (code === "ACTOR_DONE") return this.#history.actors.get(id)?.row.status === "done";
    if (code === "ACTOR_STEP_FAILED") return name.startsWith("fail");
    if (code === "ACTOR_PAUSED") return this.#history.actors.get(id)?.wasPaused === true;
    return EXPECTED.has(code);
  }

  #count(name: string, change: number): void {
    this.#possible.set(name, (this.#possible.get(name) ?? 0) + change);
  }

  #checkFirst(name: string, { isDuplicate }: ActorAnswer): void {
    if (isDuplicate) return;
    if (this.#firsts.has(name)) this.#journal.violated("once-per-key", `two answers to ${name} claim to be the first`);
    this.#firsts.add(name);
  }

  #checkOrder(pair: string, call: number, name: string): void {
    const acknowledged = this.#acknowledged.get(pair) ?? [];
    const placeOf = (each: string): number => this.#history.places.get(each) ?? 0;
    for (const [otherCall, other] of acknowledged) {
      if (otherCall < call === placeOf(other) < placeOf(name)) continue;
      this.#journal.violated("linearizable", `${name} and ${other} of one caller were applied out of order`);
    }
    this.#acknowledged.set(pair, [...acknowledged, [call, name]]);
  }
}
