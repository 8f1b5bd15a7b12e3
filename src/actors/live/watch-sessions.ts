/**
 * The changes of this replica's live actors and rooms that other replicas watch. A watching replica has one session and one long
 * poll here, however many actors it watches. Changes stay until a later poll confirms them.
 */
import { LinkedSet } from "../../base/linked-map.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { MachineView } from "../../statechart/view.js";
import { AnswerLimit } from "./answer-limit.js";
import { bytesOf, detachedResult, encodeView, roomBytesOf } from "./encoded-views.js";
import type { LiveActor } from "./live-actor.js";
import { BACKLOG_MIN_BYTES, memoryOf } from "./live-memory.js";
import type { PollRequest, Result, WatchedChange, WatchRequest } from "./messages.js";

/** A session that falls further behind ends, and its watchers begin again with the current views. */
const BUFFER_BYTES_MAX = 67_108_864;
/** How long a session lasts without a poll, in milliseconds. */
const SESSION_MS = 30_000;
const ANSWER_CHANGES_MAX = 256;
/** What a change takes on the heap beside its content. */
const CHANGE_BYTES = 256;

/** Adds a change to a watcher's session. Null says that the source has ended. */
export type Emit = (result: Result | null, step?: number) => void;

/** Emits the current state at once, and later changes until the returned function is called. */
type Source = (emit: Emit) => () => void;

interface Session {
  readonly id: string;
  /** The function that ends each watcher. */
  readonly watchers: Map<number, () => void>;
  readonly changes: LinkedSet<WatchedChange>;
  readonly answerLimit: AnswerLimit;
  position: number;
  bytes: number;
  /** How many of the bytes are first states. They are exempt from the limit, because a new session would need them again. */
  initialBytes: number;
  wake: (() => void) | null;
  cancelExpiry: () => void;
}

export class WatchSessions {
  readonly #core: NodeCore;
  readonly #sessions = new Map<string, Session>();
  #isClosing = false;

  constructor(core: NodeCore) {
    this.#core = core;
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
    known?.watchers.get(watcher)?.();
    known?.watchers.delete(watcher);
    if (!isWanted || source === null) return false;
    const session = known ?? this.#open(id);
    let isInitial = true;
    const forget = source((result, step = 0) => {
      this.#add(session, { position: ++session.position, watcher, step, result });
      if (isInitial) session.initialBytes += bytesOf(result);
      else if (this.#isTooFarBehind(session)) this.#drop(session);
    });
    isInitial = false;
    session.watchers.set(watcher, forget);
    return true;
  }

  end(id: string): void {
    const session = this.#sessions.get(id);
    if (session !== undefined) this.#drop(session);
  }

  async poll({ session: id, after, waitMs }: PollRequest): Promise<readonly WatchedChange[] | null> {
    const session = this.#sessions.get(id);
    if (session === undefined || after > session.position) return null;
    this.#keep(session);
    session.answerLimit.polled(this.#core.now());
    session.wake?.();
    for (const change of session.changes) {
      if (change.position > after) break;
      this.#remove(session, change);
    }
    if (session.changes.size === 0 && this.#isClosing) return null;
    if (session.changes.size === 0) await this.#nextChange(session, waitMs);
    const changes: WatchedChange[] = [];
    const bytesMax = Math.min(session.answerLimit.bytes, roomBytesOf(this.#core));
    let bytes = 0;
    for (const change of session.changes) {
      if (bytes >= bytesMax || changes.length === ANSWER_CHANGES_MAX) break;
      bytes += bytesOf(change.result);
      changes.push(change);
    }
    session.answerLimit.answered(bytes, this.#core.now());
    return changes;
  }

  /** Holds no poll from now on, because a stop waits for them. */
  close(): void {
    this.#isClosing = true;
    for (const session of this.#sessions.values()) session.wake?.();
  }

  #open(id: string): Session {
    const session: Session = {
      id,
      watchers: new Map(),
      changes: new LinkedSet(),
      answerLimit: new AnswerLimit(),
      position: 0,
      bytes: 0,
      initialBytes: 0,
      wake: null,
      cancelExpiry: () => {},
    };
    this.#sessions.set(id, session);
    this.#keep(session);
    return session;
  }

  #keep(session: Session): void {
    session.cancelExpiry();
    session.cancelExpiry = this.#core.wait(() => this.#drop(session), SESSION_MS);
  }

  #drop(session: Session): void {
    session.cancelExpiry();
    for (const forget of session.watchers.values()) forget();
    for (const change of session.changes) this.#remove(session, change);
    this.#sessions.delete(session.id);
    session.wake?.();
  }

  #add(session: Session, change: WatchedChange): void {
    session.changes.add(change);
    session.bytes += bytesOf(change.result);
    session.wake?.();
    memoryOf(this.#core).add(CHANGE_BYTES + bytesOf(change.result));
  }

  #remove(session: Session, change: WatchedChange): void {
    const bytes = bytesOf(change.result);
    session.changes.delete(change);
    session.bytes -= bytes;
    session.initialBytes = Math.max(0, session.initialBytes - bytes);
    memoryOf(this.#core).add(-CHANGE_BYTES - bytes);
  }

  #isTooFarBehind({ bytes, initialBytes }: Session): boolean {
    const behindBytes = bytes - initialBytes;
    return (
      behindBytes > BUFFER_BYTES_MAX || (behindBytes > BACKLOG_MIN_BYTES && memoryOf(this.#core).whyFull() !== null)
    );
  }

  #nextChange(session: Session, waitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        session.wake = null;
        cancel();
        resolve();
      };
      const cancel = this.#core.wait(wake, waitMs);
      session.wake = wake;
    });
  }
}
