/**
 * One actor's search for what may precede a timer, a post or a result: it reads the results of the actor's tasks and
 * runs, and has the shard's stored posts delivered. A read that fails is repeated each second.
 *
 * CUP1. It gives up after `WAIT_SECONDS_MAX` without progress. The seconds are counted one by one, so that the time in
 *       which the process was frozen does not count.
 */
import { shortened, textOf } from "../../../base/mishaps.js";
import type { Timer } from "../../../base/time/clock.js";
import type { ShardContext } from "../context.js";
import type { HandoffResult } from "../handoffs/handoff-port.js";
import { isStale } from "../handoffs/handoff-steps.js";
import type { Handoffs } from "../handoffs/handoffs.js";
import type { ActorRecord } from "./record.js";
import { PromisedAnswer } from "./steps.js";

export interface CatchUpPort {
  readonly handoffs: Handoffs;
  /** It has lasted a second. */
  slow(): void;
  done(throughMs: number, results: readonly HandoffResult[]): void;
}

interface Read {
  readonly what: string;
  /** Why the last attempt failed. */
  problem?: string;
  isRunning?: boolean;
  run(): Promise<readonly HandoffResult[] | void>;
}

const POSTS = "its posts";
const WAIT_SECONDS_MAX = 30;
const WARNING_INTERVAL_MS = 60_000;

/** By shard, the monotonic time of its last warning. */
const warnedAtMs = new WeakMap<ShardContext, number>();

export class CatchUp {
  isSlow = false;
  readonly #context: ShardContext;
  readonly #port: CatchUpPort;
  readonly #head: ActorRecord;
  readonly #startedMs: number;
  readonly #reads = new Set<Read>();
  readonly #results: HandoffResult[];
  readonly #brief = new PromisedAnswer<void>();
  #secondsLeft = WAIT_SECONDS_MAX;
  #deliveredPosts: number | undefined;
  #timer: Timer;

  /** `offered` is a result that need not be read. */
  constructor(context: ShardContext, port: CatchUpPort, head: ActorRecord, offered: HandoffResult | undefined) {
    const { clock, posts } = context;
    this.#context = context;
    this.#port = port;
    this.#head = head;
    this.#startedMs = clock.wallNow();
    this.#results = offered === undefined ? [] : [offered];
    this.#deliveredPosts = posts?.delivered;
    if (posts !== undefined) this.#reads.add({ what: POSTS, run: () => posts.flush() });
    for (const type of ["task", "workflow"] as const) {
      const ids = head.handoffs.filter((each) => each.type === type && each.id !== offered?.id).map(({ id }) => id);
      const run = (): Promise<readonly HandoffResult[]> => port.handoffs.serviceOf(type).channel.results(ids);
      if (ids.length > 0) this.#reads.add({ what: `the results of its ${type}s`, run });
    }
    this.#timer = clock.setTimeout(() => this.#tick(), 1_000);
    if (this.#reads.size === 0) clock.defer(() => this.#finish());
    for (const read of this.#reads) void this.#attempt(read);
  }

  /** Resolves when it is over or slow. */
  get brief(): Promise<void> {
    return this.#brief.promise;
  }

  /** A sentence for the actor's explanation. */
  get explanation(): string {
    return `Its timers and events wait for up to ${this.#secondsLeft} s more, to learn what came first: ${this.#unread}.`;
  }

  stop(): void {
    this.#reads.clear();
    this.#context.clock.clearTimeout(this.#timer);
    this.#brief.resolve(undefined);
  }

  get #unread(): string {
    const texts = [...this.#reads].map(({ what, problem = "no answer yet" }) => `${what} are unread (${problem})`);
    return shortened(texts.join(", and "));
  }

  async #attempt(read: Read): Promise<void> {
    read.isRunning = true;
    try {
      this.#results.push(...((await read.run()) ?? []));
    } catch (error) {
      read.problem = textOf(error);
      read.isRunning = false;
      return;
    }
    if (this.#reads.delete(read) && this.#reads.size === 0) this.#finish();
  }

  #tick(): void {
    const { clock, posts } = this.#context;
    if (posts?.delivered === this.#deliveredPosts || !this.#awaitsPosts) this.#secondsLeft--; // CUP1
    this.#deliveredPosts = posts?.delivered;
    if (this.#secondsLeft === 0) return this.#giveUp();
    this.#timer = clock.setTimeout(() => this.#tick(), 1_000);
    for (const read of this.#reads) if (read.isRunning !== true) void this.#attempt(read);
    if (this.isSlow) return;
    this.isSlow = true;
    this.#brief.resolve(undefined);
    this.#port.slow();
  }

  get #awaitsPosts(): boolean {
    return [...this.#reads].some(({ what }) => what === POSTS);
  }

  #giveUp(): void {
    const text = `goes on after ${WAIT_SECONDS_MAX} s, although ${this.#unread}; a timer may overtake what came in time`;
    warnOfUnknownOrder(this.#context, this.#head.id, text);
    this.#finish();
  }

  #finish(): void {
    const results = this.#results.filter((result) => !isStale(this.#head, result));
    this.stop();
    this.#port.done(this.#startedMs, results);
  }
}

/** Warns at most once a minute for each shard. `predicate` completes a sentence that begins with the actor. */
export function warnOfUnknownOrder(context: ShardContext, id: string, predicate: string): void {
  const { kind, clock, logger, observer } = context;
  if (clock.now() - (warnedAtMs.get(context) ?? -Infinity) < WARNING_INTERVAL_MS) return;
  warnedAtMs.set(context, clock.now());
  const text = `actor ${kind.name} ${JSON.stringify(shortened(id, 80))} ${predicate}`;
  logger.warn({ event: "actor.orderUnknown", kind: kind.name, id }, text);
  observer.incident?.(text);
}
