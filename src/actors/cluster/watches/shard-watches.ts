/**
 * Serves the watches of one shard's durable actors. Each poll may bring the caller's new list of watchers. A session that
 * falls too far behind keeps only each watcher's latest view.
 */
import { ActorError } from "../../../base/errors.js";
import { encodePayload } from "../../../tree/protocol/payloads/payload.js";
import type { Clock } from "../../../base/time/clock.js";
import type { ActorChange, ActorView } from "../../kind/views.js";
import type { Shard } from "../../shard/shard.js";
import {
  type ItemResult,
  POLL_MS,
  type PolledWatcher,
  type WatchAnswer,
  type WatchedChange,
  type WatchPoll,
} from "../messages.js";
import { detailsOf } from "../results.js";
import type { HostCall } from "../calls/router.js";
import { SessionStreams } from "../streams/session-streams.js";
import { ANSWER_CHANGES_MAX } from "./change-buffer.js";
import { type WatchSession, WatchSessions } from "./watch-sessions.js";

/** Beyond this, a session keeps only the latest change of each watcher. One commit can bring thousands at once. */
const BUFFER_BYTES_MAX = 134_217_728;
const ANSWER_BYTES_MAX = 262_144;
/** The pause before an overloaded actor is read again, in milliseconds. */
const REREAD_MS = 100;
/** How long a session outlives its last poll, in milliseconds. */
const IDLE_MS = 2 * POLL_MS;

/** All watchers of an actor share the bytes of a change. */
const encodedChanges = new WeakMap<ActorChange, Uint8Array>();

export class ShardWatches {
  readonly #sessions: WatchSessions<WatchedChange, CallerWatches>;

  constructor(shard: Shard, clock: Clock) {
    this.#sessions = new WatchSessions<WatchedChange, CallerWatches>({
      positionOf: (change) => change[0],
      bytesOf: (change) => change[2].length,
      wait: (callback, delayMs) => {
        const timer = clock.setTimeout(callback, delayMs);
        return () => clock.clearTimeout(timer);
      },
      stateOf: (session) => new CallerWatches(shard, clock, session),
    });
  }

  async poll(poll: WatchPoll, call: HostCall): Promise<WatchAnswer> {
    const known = this.#sessions.get(poll.session);
    if (known === undefined && (poll.watchers === null || poll.received > 0)) return null;
    const session = known ?? this.#sessions.open(poll.session);
    return await session.state.poll(poll, call);
  }

  /** A node that stops waits for its handlers. */
  answerPolls(): void {
    this.#sessions.wakeAll();
  }

  /** Answers the waiting polls, so that their callers look for the next owner. */
  close(): void {
    this.#sessions.endAll();
  }
}

/** Fills one caller's session with the views and stream items of the actors that it watches. */
class CallerWatches {
  readonly #shard: Shard;
  readonly #clock: Clock;
  readonly #session: WatchSession<WatchedChange, CallerWatches>;
  readonly #streams: SessionStreams;
  #bytesMax = BUFFER_BYTES_MAX;
  #round = 0;

  constructor(shard: Shard, clock: Clock, session: WatchSession<WatchedChange, CallerWatches>) {
    const { changes } = session;
    this.#shard = shard;
    this.#clock = clock;
    this.#session = session;
    this.#streams = new SessionStreams(shard, {
      push: (watcher, data) => this.#add([session.position + 1, watcher, data, true]),
      hasCapacity: () => changes.size < ANSWER_CHANGES_MAX && changes.heapBytes < ANSWER_BYTES_MAX,
      bytes: () => changes.heapBytes,
      wake: () => session.wake(),
    });
  }

  async poll({ round, received, watchers }: WatchPoll, call: HostCall): Promise<WatchAnswer> {
    if (round <= this.#round) return [];
    this.#round = round;
    const session = this.#session;
    session.wake();
    session.cancelExpiry();
    session.changes.confirm(received);
    if (watchers !== null) this.#follow(new Map(watchers.map((each) => [each[0], each])));
    this.#streams.fill();
    // A caller on this node has no deadline and needs no sign of life, so its poll sets no timer.
    if (session.changes.size === 0)
      await session.hold(call.remainingMs() === Infinity ? Infinity : POLL_MS, call.signal);
    if (round !== this.#round) return [];
    this.#streams.fill();
    const { changes } = session.changes.answer((takenBytes, nextBytes) => takenBytes + nextBytes <= ANSWER_BYTES_MAX);
    if (session.hasEnded) return changes.length === 0 ? null : changes;
    session.expireIn(IDLE_MS);
    return changes;
  }

  #follow(wanted: ReadonlyMap<number, PolledWatcher>): void {
    const { watchers } = this.#session;
    for (const watcher of watchers.keys()) if (!wanted.has(watcher)) this.#session.stopWatcher(watcher);
    for (const [watcher, polled] of wanted) if (!watchers.has(watcher)) this.#subscribe(polled);
  }

  /** A change that is committed while the current state is read takes the place of that state. */
  #subscribe(polled: PolledWatcher): void {
    const [watcher, id, stream] = polled;
    let hasChanged = false;
    const stopChanges = this.#shard.subscribe(id, (value) => {
      hasChanged = true;
      this.#pushChange(polled, value);
    });
    const stop = (): void => {
      stopChanges();
      this.#streams.remove(watcher);
    };
    this.#session.watchers.set(watcher, stop);
    if (stream !== undefined) this.#streams.add(watcher, id, stream);
    this.#read(polled, () => !hasChanged && this.#session.watchers.get(watcher) === stop);
  }

  #read(polled: PolledWatcher, isNeeded: () => boolean): void {
    const [watcher, id] = polled;
    this.#shard.get(id).then(
      (view) => isNeeded() && this.#pushChange(polled, view && { ...view, emitted: [] }),
      (error: unknown) => {
        if (!(error instanceof ActorError) || error.code === "ACTOR_UNAVAILABLE") return this.#session.end();
        if (error.code !== "ACTOR_OVERLOADED") return this.#push(watcher, encodeResult({ error: detailsOf(error) }));
        // Ending the session would cost its other watchers their changes.
        this.#clock.setTimeout(() => isNeeded() && this.#read(polled, isNeeded), REREAD_MS);
      },
    );
  }

  #pushChange([watcher, , stream]: PolledWatcher, change: ActorChange | null): void {
    const isBrief = change !== null && stream?.needsViews === false;
    this.#streams.beforeView(watcher, change);
    this.#push(watcher, isBrief ? encodeBrief(change) : encodeChange(change));
  }

  #push(watcher: number, data: Uint8Array): void {
    if (this.#session.watchers.has(watcher)) this.#add([this.#session.position + 1, watcher, data]);
  }

  #add(change: WatchedChange): void {
    const { changes } = this.#session;
    this.#session.add(change);
    if (changes.heapBytes <= this.#bytesMax) return;
    changes.retain(latestViewsAndAllItems);
    this.#bytesMax = Math.max(BUFFER_BYTES_MAX, 2 * changes.heapBytes);
  }
}

function latestViewsAndAllItems(changes: readonly WatchedChange[]): WatchedChange[] {
  const latest = new Map(changes.flatMap(([position, watcher, , isItem]) => (isItem ? [] : [[watcher, position]])));
  return changes.filter(([position, watcher, , isItem]) => isItem || latest.get(watcher) === position);
}

function encodeChange(change: ActorChange | null): Uint8Array {
  if (change === null) return encodeResult({ value: null });
  const data = encodedChanges.get(change) ?? encodeResult({ value: change });
  encodedChanges.set(change, data);
  return data;
}

function encodeBrief({ status, revision, createdAtMs, updatedAtMs }: ActorView): Uint8Array {
  return encodeResult({ value: { status, revision, createdAtMs, updatedAtMs } });
}

/** A copy, because encoded payloads share slabs, and one old change would keep a whole slab alive. */
function encodeResult(result: ItemResult): Uint8Array {
  return new Uint8Array(encodePayload(result, "change"));
}
