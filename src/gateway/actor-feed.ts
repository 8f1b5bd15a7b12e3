/**
 * One subscription to an actor, shared by all its readers in this process. It keeps the latest view and a log of
 * emitted events. Readers take from them at their own pace.
 *
 * GW5. The log is bounded in bytes, alone and together with all others, and the feed waits for no reader.
 */
import { type ActorListener, subscribeToActor } from "../actors/cluster/subscription.js";
import type { StreamChunk } from "../actors/kind/chunks.js";
import type { ActorChange } from "../actors/kind/views.js";
import type { StreamBudget } from "../actors/shard/stream-buffer.js";
import { encode } from "../browser/codec.js";
import type { FrameBody, WatchTarget } from "../browser/wire.js";
import type { Clock } from "../time/clock.js";
import type { GatewaySettings } from "./options.js";
import { Rejection } from "./rejection.js";
import type { Reporter } from "./reporter.js";
import type { ServedKind } from "./served-kind.js";

export interface FeedContext {
  readonly clock: Clock;
  readonly reporter: Reporter;
  readonly settings: Pick<GatewaySettings, "bufferBytesMax" | "totalBufferBytesMax">;
  readonly budget: StreamBudget;
}

export interface Run {
  readonly name: string;
  /** The offset that is expected next. */
  next: number;
  /** Where the unlisted chunks before the next listed one begin. */
  from: number;
  /** The log's position and the time at which the run ended. Both are Infinity while it runs. */
  endPosition: number;
  endedAtMs: number;
}

/** Chunks and the ends of runs have a `run` and an `offset`. The machine's own events have a `revision`. */
export type LogEntry = { readonly json: string; readonly atMs: number } & (
  | { readonly run: Run; readonly offset: number }
  | { readonly run: null; readonly createdAtMs: number; readonly revision: number }
);

export interface FeedState {
  readonly value: ActorChange | Rejection;
  /** The log's entries below this position came before it. */
  readonly position: number;
}

/** How long a feed without readers and the chunks of an ended run are kept, for readers that reconnect or poll. */
const KEEP_MS = 10_000;
const ENTRY_BYTES = 128;
/** Their names travel in the requests that all watchers of a shard share. */
const RESUMED_RUNS_MAX = 8;
const RETRY_MIN_MS = 500;
const RETRY_MAX_MS = 30_000;

export class ActorFeed {
  readonly kind: ServedKind;
  /** Null while it is being looked up. */
  state: FeedState | null = null;
  readonly log: LogEntry[] = [];
  /** The position of the log's first entry. */
  start = 0;
  /** The size of the log. */
  bytes = 0;
  readonly #id: string;
  readonly #context: FeedContext;
  readonly #readers = new Set<() => void>();
  readonly #runs = new Map<string, Run>();
  #unsubscribe: (() => void) | null = null;
  /** Whether the actor may have been created after the current lookup began. */
  #mayBeNew = false;
  #isNotifying = false;
  /** The readers have been notified of the entries below this position. */
  #offered = 0;
  #leftAtMs = 0;
  #retries = 0;
  #retryAtMs = Infinity;

  constructor(context: FeedContext, kind: ServedKind, id: string) {
    this.#context = context;
    this.kind = kind;
    this.#id = id;
  }

  get end(): number {
    return this.start + this.log.length;
  }

  /** With `create`, the reader has just tried to create the actor. */
  join(notify: () => void, { create, runs }: Pick<WatchTarget, "create" | "runs">): void {
    this.#readers.add(notify);
    // A missing or finished actor has no subscription, and may have been created again since it was looked up.
    const isOutdated = this.state === null ? create : this.state.value instanceof Rejection;
    if (this.#unsubscribe !== null && !isOutdated) return;
    this.state = null;
    if (this.#unsubscribe !== null) this.#mayBeNew = true;
    else this.#subscribe(runs.slice(-RESUMED_RUNS_MAX).map(([run]) => run));
  }

  leave(notify: () => void): void {
    this.#readers.delete(notify);
    this.#leftAtMs = this.#context.clock.now();
  }

  /** Returns false when the feed has closed itself, because it is no longer read. */
  tick(nowMs: number): boolean {
    if (this.#readers.size === 0 && nowMs - this.#leftAtMs >= KEEP_MS) {
      this.close();
      this.trim(0);
      return false;
    }
    if (nowMs >= this.#retryAtMs && this.#readers.size > 0) this.#subscribe();
    while (isExpired(this.log[0], nowMs)) this.#dropOldest();
    return true;
  }

  close(): void {
    this.#unsubscribe?.();
    this.#unsubscribe = null;
    for (const name of this.#runs.keys()) this.#endRun(name);
  }

  /** The readers that keep up get an entry before it is dropped, also in a burst that exceeds the log. */
  trim(bytesMax: number): void {
    while (this.bytes > bytesMax) {
      if (this.start >= this.#offered) this.#offer();
      this.#dropOldest(); // GW5
    }
  }

  /** `runs` may have ended while their reader came from another replica. */
  #subscribe(runs: readonly string[] = []): void {
    this.close();
    this.#retryAtMs = Infinity;
    this.#mayBeNew = false;
    const listener: ActorListener = {
      changed: (change) => (change === null ? this.#miss() : this.#change(change)),
      chunk: (chunk) => this.#chunk(chunk),
      runEnded: (name) => this.#endRun(name),
      unsupported: (error) => this.#context.reporter.reject(error, this.kind.actors.kind),
      failed: (error) => this.#fail(this.#context.reporter.reject(error, this.kind.actors.kind)),
    };
    this.#unsubscribe = subscribeToActor(this.kind.actors, this.#id, listener, { runs });
  }

  #change(change: ActorChange): void {
    const { createdAtMs, revision } = change;
    const emitted = change.emitted.filter(({ type }: { readonly type: string }) => this.kind.emits.has(type));
    this.#retries = 0;
    // If it is deleted, another actor may take its id at once.
    this.#mayBeNew = true;
    if (change.status === "done") this.close();
    this.#setState(change);
    if (emitted.length === 0) return;
    this.#append({ ...this.#frame({ emitted, createdAtMs, revision }), run: null, createdAtMs, revision });
  }

  #miss(): void {
    this.close();
    while (this.log.length > 0) this.#dropOldest();
    if (!this.#mayBeNew) return this.#fail(new Rejection("ACTOR_NOT_FOUND"));
    this.state = null;
    this.#subscribe();
  }

  #fail(rejection: Rejection): void {
    this.close();
    this.#retryAtMs = this.#context.clock.now() + Math.min(RETRY_MAX_MS, RETRY_MIN_MS * 2 ** this.#retries++);
    if (rejection.code !== "UNAVAILABLE") this.#setState(rejection);
  }

  #chunk({ run: name, offset, event }: StreamChunk): void {
    const run = this.#runs.get(name) ?? { name, next: 0, from: 0, endPosition: Infinity, endedAtMs: Infinity };
    this.#runs.set(name, run);
    if (offset !== run.next) run.from = offset;
    run.next = offset + 1;
    if (!this.kind.emits.has(event.type)) return;
    this.#append({ ...this.#frame({ chunk: event, run: name, offset, from: run.from }), run, offset });
    run.from = run.next;
  }

  #endRun(name: string): void {
    const run = this.#runs.get(name);
    if (run === undefined) return;
    this.#runs.delete(name);
    run.endPosition = this.end;
    run.endedAtMs = this.#context.clock.now();
    // Browsers do not hear of a run without listed chunks.
    if (this.log.some((entry) => entry.run === run)) {
      this.#append({ ...this.#frame({ ended: name }), run, offset: Infinity });
    }
  }

  #frame(body: FrameBody): { readonly json: string; readonly atMs: number } {
    return { json: encode(body), atMs: this.#context.clock.now() };
  }

  #setState(value: FeedState["value"]): void {
    this.state = { value, position: this.end };
    this.#notify();
  }

  #append(entry: LogEntry): void {
    this.log.push(entry);
    this.#count(bytesOf(entry));
    const { settings, budget } = this.#context;
    this.trim(settings.bufferBytesMax);
    budget.enforce(settings.totalBufferBytesMax);
    this.#notify();
  }

  #count(bytes: number): void {
    this.bytes += bytes;
    this.#context.budget.count(this, bytes);
  }

  #offer(): void {
    this.#offered = this.end;
    for (const notify of this.#readers) notify();
  }

  #dropOldest(): void {
    this.#count(-bytesOf(this.log.shift() as LogEntry));
    this.start++;
  }

  /** All that arrives in one iteration of the event loop reaches a reader in one write. */
  #notify(): void {
    if (this.#isNotifying) return;
    this.#isNotifying = true;
    this.#context.clock.defer(() => {
      this.#isNotifying = false;
      this.#offer();
    });
  }
}

function bytesOf({ json }: LogEntry): number {
  return ENTRY_BYTES + Buffer.byteLength(json);
}

function isExpired(entry: LogEntry | undefined, nowMs: number): boolean {
  return entry !== undefined && nowMs - (entry.run?.endedAtMs ?? entry.atMs) >= KEEP_MS;
}
