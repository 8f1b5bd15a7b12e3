/** What a run's user would see, outside of all processes. A _harm_ is a broken promise of a deploy. */
import type { Clock, Logger } from "../../../src/index.js";
import type { StreamRule } from "../streams/rules.js";

export type Rule =
  | StreamRule
  | "events-arrive"
  | "requests-are-answered"
  | "work-runs-alone"
  | "log-is-quiet"
  | "deploy-ends";

export interface Harm {
  readonly rule: Rule;
  readonly what: string;
  readonly atMs: number;
}

/** The events from one sender for one target, of one flow. */
interface Stream {
  readonly sentAtMs: number[];
  readonly applied: Set<number>;
  latest: number;
}

export class Books {
  readonly harms: Harm[] = [];
  readonly journal: string[] = [];
  /** The flows are at work. */
  isOpen = false;
  /** False while the tree starts for the first time. */
  isWatchingLog = false;
  requests = 0;
  longestWaitMs = 0;
  readonly #clock: Clock;
  readonly #streams = new Map<string, Stream>();
  readonly #unanswered = new Map<number, string>();
  readonly #handled = new Set<number>();
  readonly #running = new Set<string>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  note(text: string): void {
    this.journal.push(`${Math.round(this.#clock.now())} ${text}`);
  }

  harm(rule: Rule, what: string): void {
    this.harms.push({ rule, what, atMs: this.#clock.now() });
    this.note(`HARM ${rule}: ${what}`);
  }

  loggerOf(process: string): Logger {
    const info = ({ path }: { path?: string }, text: string): void => this.note(`${process} ${path}: ${text}`);
    const warn = ({ event }: { event?: string }, text: string): void => {
      if (this.isWatchingLog) this.harm("log-is-quiet", `${process} logs ${event}: ${text}`);
    };
    return { debug: () => {}, info, warn, error: warn };
  }

  /** Returns the number of the stream's next event. */
  sends(name: string): number {
    const stream = this.#streams.get(name) ?? { sentAtMs: [], applied: new Set(), latest: 0 };
    this.#streams.set(name, stream);
    this.requests++;
    return stream.sentAtMs.push(this.#clock.now());
  }

  applied(name: string, number: number, { isOrdered }: { readonly isOrdered: boolean }): void {
    const stream = this.#streams.get(name) as Stream;
    if (stream.applied.has(number)) this.harm("events-arrive", `event ${number} of ${name} is applied twice`);
    else if (isOrdered && number < stream.latest)
      this.harm("events-arrive", `event ${number} of ${name} comes after event ${stream.latest}`);
    stream.applied.add(number);
    stream.latest = Math.max(stream.latest, number);
  }

  /** Books a call, an ask or a stream, which must be answered with its own id. `settle` takes the answer or the error. */
  begins(what: string): {
    readonly id: number;
    readonly settle: (outcome: unknown) => void;
    readonly forget: () => void;
  } {
    const id = ++this.requests;
    const beganAtMs = this.#clock.now();
    const text = `${what} of ${Math.round(beganAtMs)}`;
    this.#unanswered.set(id, text);
    const settle = (outcome: unknown): void => {
      if (!this.#unanswered.delete(id)) return;
      this.longestWaitMs = Math.max(this.longestWaitMs, this.#clock.now() - beganAtMs);
      if (outcome !== id) this.harm("requests-are-answered", `${text} has failed: ${String(outcome)}`);
    };
    return { id, settle, forget: () => void this.#unanswered.delete(id) };
  }

  handles(id: number): void {
    if (this.#handled.has(id)) this.harm("work-runs-alone", `request ${id} is handled twice`);
    this.#handled.add(id);
  }

  /** Runs work of which one copy may run at a time. */
  async alone(what: string, work: () => Promise<unknown>): Promise<void> {
    if (this.#running.has(what)) this.harm("work-runs-alone", `${what} runs twice at once`);
    this.#running.add(what);
    await work();
    this.#running.delete(what);
  }

  /** Call it when everything has had time to arrive. */
  close(): void {
    for (const text of this.#unanswered.values()) this.harm("requests-are-answered", `${text} has no outcome`);
    for (const [name, { sentAtMs, applied }] of this.#streams) {
      const lost = sentAtMs.filter((_, index) => !applied.has(index + 1)).map(Math.round);
      if (lost.length > 0) this.harm("events-arrive", `${lost.length} events of ${name} are lost, from ${lost[0]} on`);
    }
  }
}
