/**
 * Serves other replicas' watches of this replica's live actors and rooms. A session that falls too far behind ends, and
 * its watchers begin again with the current views.
 */
import type { NodeCore } from "../../tree/node/core/core.js";
import type { MachineView } from "../../statechart/view.js";
import { type WatchSession, WatchSessions } from "../cluster/watches/watch-sessions.js";
import { AnswerLimit } from "./answer-limit.js";
import { bytesOf, detachedResult, encodeView, roomBytesOf } from "./encoded-views.js";
import type { LiveActor } from "./live-actor.js";
import { BACKLOG_MIN_BYTES, memoryOf } from "./live-memory.js";
import type { PollRequest, Result, WatchedChange, WatchRequest } from "./messages.js";

/** How far a session may fall behind. */
const BUFFER_BYTES_MAX = 67_108_864;
/** How long a session lasts without a poll, in milliseconds. */
const SESSION_MS = 30_000;

/** Adds a change to a watcher's session. Null says that the source has ended. */
export type Emit = (result: Result | null, step?: number) => void;

/** Emits the current state at once, and later changes until the returned function is called. */
type Source = (emit: Emit) => () => void;

interface Limits {
  readonly answerLimit: AnswerLimit;
  /** How many buffered bytes are first states. They are exempt from the limit, because a new session would need them again. */
  initialBytes: number;
}

type Session = WatchSession<WatchedChange, Limits>;

export class ServedWatches {
  readonly #core: NodeCore;
  readonly #sessions: WatchSessions<WatchedChange, Limits>;
  #isClosing = false;

  constructor(core: NodeCore) {
    this.#core = core;
    this.#sessions = new WatchSessions<WatchedChange, Limits>({
      positionOf: (change) => change.position,
      bytesOf: (change) => bytesOf(change.result),
      wait: (callback, delayMs) => core.wait(callback, delayMs),
      stateOf: () => ({ answerLimit: new AnswerLimit(), initialBytes: 0 }),
      ended: (session) => this.#confirm(session, Infinity),
    });
  }

  /** Begins with the current view. Returns whether the actor is watched now. */
  watch(request: WatchRequest, actor: LiveActor | undefined): boolean {
    if (actor === undefined) return this.subscribe(request, null);
    return this.subscribe(request, (emit) => {
      const listener = (view: MachineView | null): void => {
        if (view === null) this.#sessions.get(request.session)?.watchers.delete(request.watcher);
        emit(view && detachedResult(encodeView(actor, view, roomBytesOf(this.#core))), actor.steps);
      };
      listener(actor.view);
      return actor.listen(listener);
    });
  }

  /** Returns whether the source is watched now. */
  subscribe({ session: id, watcher, isWanted }: WatchRequest, source: Source | null): boolean {
    const known = this.#sessions.get(id);
    known?.stopWatcher(watcher);
    if (!isWanted || source === null) return false;
    const session = known ?? this.#sessions.open(id);
    if (known === undefined) session.expireIn(SESSION_MS);
    let isInitial = true;
    const stop = source((result, step = 0) => {
      this.#add(session, { position: session.position + 1, watcher, step, result });
      if (isInitial) session.state.initialBytes += bytesOf(result);
      else if (this.#isTooFarBehind(session)) session.end();
    });
    isInitial = false;
    session.watchers.set(watcher, stop);
    return true;
  }

  end(id: string): void {
    this.#sessions.get(id)?.end();
  }

  async poll({ session: id, after, waitMs }: PollRequest): Promise<readonly WatchedChange[] | null> {
    const session = this.#sessions.get(id);
    if (session === undefined || after > session.position) return null;
    const { answerLimit } = session.state;
    session.expireIn(SESSION_MS);
    answerLimit.polled(this.#core.now());
    session.wake();
    this.#confirm(session, after);
    if (session.changes.size === 0 && this.#isClosing) return null;
    if (session.changes.size === 0) await session.hold(waitMs);
    const bytesMax = Math.min(answerLimit.bytes, roomBytesOf(this.#core));
    const { changes, bytes } = session.changes.answer((takenBytes) => takenBytes < bytesMax);
    answerLimit.answered(bytes, this.#core.now());
    return changes;
  }

  /** Holds no poll from now on, because a stop waits for them. */
  close(): void {
    this.#isClosing = true;
    this.#sessions.wakeAll();
  }

  #add(session: Session, change: WatchedChange): void {
    const { heapBytes } = session.changes;
    session.add(change);
    memoryOf(this.#core).add(session.changes.heapBytes - heapBytes);
  }

  #confirm({ changes, state }: Session, position: number): void {
    const { dataBytes, heapBytes } = changes;
    changes.confirm(position);
    state.initialBytes = Math.max(0, state.initialBytes - (dataBytes - changes.dataBytes));
    memoryOf(this.#core).add(changes.heapBytes - heapBytes);
  }

  #isTooFarBehind({ changes, state }: Session): boolean {
    const behindBytes = changes.dataBytes - state.initialBytes;
    return (
      behindBytes > BUFFER_BYTES_MAX || (behindBytes > BACKLOG_MIN_BYTES && memoryOf(this.#core).whyFull() !== null)
    );
  }
}
