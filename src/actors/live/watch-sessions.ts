/**
 * The changes of this replica's live actors that other replicas watch. A watching replica has one session and one long
 * poll here, however many actors it watches. Changes stay until a later poll confirms them.
 */
import type { NodeCore } from "../../tree/node/core/core.js";
import type { MachineView } from "../../tree/statechart/view.js";
import { bytesOf, encodeView, roomBytesOf } from "./encoded-views.js";
import type { LiveActor } from "./live-actor.js";
import type { PollRequest, WatchedChange, WatchRequest } from "./messages.js";

/** A session that falls further behind ends, and its watchers begin again with the current views. */
const BUFFER_BYTES_MAX = 67_108_864;
/** How long a session lasts without a poll, in milliseconds. */
const SESSION_MS = 30_000;
const ANSWER_CHANGES_MAX = 256;

interface Session {
  readonly id: string;
  /** The function that ends each watcher. */
  readonly watchers: Map<number, () => void>;
  readonly changes: Set<WatchedChange>;
  position: number;
  bytes: number;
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
  watch({ session: id, watcher, isWanted }: WatchRequest, actor: LiveActor | undefined): boolean {
    const known = this.#sessions.get(id);
    known?.watchers.get(watcher)?.();
    known?.watchers.delete(watcher);
    if (!isWanted || actor === undefined) return false;
    const session = known ?? this.#open(id);
    const listener = (view: MachineView | null): void => {
      if (view === null) session.watchers.delete(watcher);
      const result = view && encodeView(actor, view, roomBytesOf(this.#core));
      this.#add(session, { position: ++session.position, watcher, step: actor.steps, result });
    };
    session.watchers.set(watcher, actor.listen(listener));
    listener(actor.view);
    return true;
  }

  async poll({ session: id, after, waitMs }: PollRequest): Promise<readonly WatchedChange[] | null> {
    const session = this.#sessions.get(id);
    if (session === undefined || after > session.position) return null;
    this.#keep(session);
    session.wake?.();
    for (const change of session.changes) {
      if (change.position > after) break;
      session.changes.delete(change);
      session.bytes -= bytesOf(change.result);
    }
    if (session.changes.size === 0 && this.#isClosing) return null;
    if (session.changes.size === 0) await this.#nextChange(session, waitMs);
    const changes: WatchedChange[] = [];
    let roomBytes = roomBytesOf(this.#core);
    for (const change of session.changes) {
      if (roomBytes <= 0 || changes.length === ANSWER_CHANGES_MAX) break;
      roomBytes -= bytesOf(change.result);
      changes.push(change);
    }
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
      changes: new Set(),
      position: 0,
      bytes: 0,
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
    this.#sessions.delete(session.id);
  }

  #add(session: Session, change: WatchedChange): void {
    session.changes.add(change);
    session.bytes += bytesOf(change.result);
    session.wake?.();
    if (session.bytes > BUFFER_BYTES_MAX) this.#drop(session);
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
