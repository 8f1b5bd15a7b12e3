/**
 * What a watcher knows of one path, and when it believes that the node there has ended.
 *
 * W1. A node that has ended does not speak: a notice is believed at once only if nothing that was heard lately can contradict
 *     it. Otherwise it waits, and is dropped when the one that it may be about is heard again. So neither a process that
 *     was replaced long ago, nor a parent that lost sight of a living child, makes a watcher mourn the present one.
 * W2. An end before the watch began is not its end; it only says why nobody is there.
 * W3. One incarnation's end is reported once.
 *
 * The watcher doubts a notice if it has heard traffic in the last 5 s that could contradict it, and in the first 2.5 s
 * of a watch if it has heard nothing yet. Any sign of life contradicts a parent that only presumes the end. Any other
 * notice names the ended process's sessions, and only another session on the same subject contradicts it. The watcher
 * must have heard that session before the named one, or before the notice if it has never heard the named one.
 *
 * Without a notice, a node counts as failed after a long silence (40 s). That is longer than a FAILED node waits before
 * it reconnects, and longer than a parent waits before it gives a child up.
 */
import { compareEpochs, type Epoch, formatEpoch } from "../../../machines/node/epoch.js";
import type { ExitKind } from "../../../machines/supervision/child-spec.js";
import type { EndNotice } from "../../tree/protocol/end-notice.js";
import { rememberLatest } from "../../base/remember-latest.js";

/** The end of one incarnation, as a watcher learned it. */
export interface NodeEnd {
  readonly path: string;
  /** The incarnation that ended, dotted; empty if only its silence was noticed and nobody said its epoch. */
  readonly epoch: string;
  readonly kind: ExitKind;
  /** For people and logs. `noproc`: nobody was there when the watch began; `silent`: it was heard, but is no more. */
  readonly reason: string;
}

/** How long a doubtful notice waits to be contradicted, milliseconds: two of the longest promises and a lost beat. */
const CONFIRM_MS = 5_000;

/** After its notice, what was on the way from the ended node may still arrive for this long, milliseconds. */
const IN_FLIGHT_MS = 500;

/** Sessions that are remembered for each direction. */
const SESSIONS_MAX = 8;

interface HeardSession {
  readonly firstMs: number;
  lastMs: number;
}

type Direction = "up" | "all";

interface Doubt {
  readonly notice: EndNotice;
  atMs: number;
  /** Nothing had been heard yet: the first node that is heard is the one that is watched. */
  readonly isEarly: boolean;
}

export class WatchedNode {
  readonly path: string;
  /** When the watch began. */
  readonly #sinceMs: number;
  readonly #sessions: Readonly<Record<Direction, Map<string, HeardSession>>> = { up: new Map(), all: new Map() };
  #lastHeardMs: number;
  /** How much longer than `silenceMs` the node may be silent. */
  #slackMs = 0;
  #isHeard = false;
  #isOver = false;
  /** It is over because nothing was heard: its notice, if it comes after all, tells nothing new. */
  #isSilent = false;
  /** The newest epoch that was heard as living. */
  #liveEpoch: Epoch = [];
  #liveEpochMs = -Infinity;
  /** The newest incarnation whose end was reported, or lies before the watch. */
  #endedEpoch: Epoch = [];
  #doubt: Doubt | null = null;
  /** What became of the node that was there before the watch. */
  #earlier: EndNotice | null = null;

  constructor(path: string, { sinceMs, nowMs }: { readonly sinceMs: number; readonly nowMs: number }) {
    this.path = path;
    this.#sinceMs = sinceMs;
    this.#lastHeardMs = nowMs;
  }

  /** Its latest incarnation has ended, and no other was heard. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** A notice waits to be contradicted or believed. */
  get isInDoubt(): boolean {
    return this.#doubt !== null;
  }

  /** A frame of the node was heard; `session` is empty outside sessions. */
  heard(direction: Direction, session: string, nowMs: number): void {
    if (this.#isOver && !this.#revive(direction, session)) return;
    this.#lastHeardMs = nowMs;
    this.#isHeard = true;
    if (session === "") return;
    if (direction === "up") this.#slackMs = 0;
    const record = this.#remember(direction, session, nowMs);
    const doubt = this.#doubt;
    if (doubt === null || nowMs <= doubt.atMs + IN_FLIGHT_MS) return;
    if (this.#contradicts(doubt, direction, session, record)) this.#doubt = null;
  }

  /** The node's next sign of life may come so much later than a heartbeat would. */
  allowSlack(slackMs: number): void {
    this.#slackMs = Math.min(slackMs, CONFIRM_MS);
  }

  /** A node runs at this path in the watcher's thread. It may be a successor, so this contradicts no notice. */
  seenRunning(nowMs: number): void {
    this.#lastHeardMs = nowMs;
  }

  /** The node said its epoch: that incarnation lives, whatever its parent concluded from silence. */
  epochHeard(epoch: Epoch, nowMs: number): void {
    const order = compareEpochs(epoch, this.#liveEpoch);
    if (order < 0) return;
    // A successor on a wire says its epoch seconds before its first sign of life.
    if (this.#isOver && !this.#isSilent && order > 0 && compareEpochs(epoch, this.#endedEpoch) > 0) {
      this.#isOver = false;
      this.#lastHeardMs = nowMs;
    }
    this.#liveEpoch = epoch;
    this.#liveEpochMs = nowMs;
    const doubt = this.#doubt;
    if (doubt === null || nowMs <= doubt.atMs + IN_FLIGHT_MS) return;
    if (this.#isLive(doubt.notice, nowMs)) this.#doubt = null;
  }

  /** Takes a notice; returns the end if it is to be believed now. */
  noticed(notice: EndNotice, nowMs: number): NodeEnd | null {
    if (compareEpochs(notice.epoch, this.#endedEpoch) <= 0) return null; // W3
    if (this.#isSilent) return this.#endedBefore(notice);
    if (nowMs - notice.ageMs < this.#sinceMs) return this.#endedBefore(notice); // W2
    if (this.#isOutdated(notice) || this.#isDoubtedAlready(notice)) return null;
    const isEarly = !this.#isHeard && nowMs < this.#sinceMs + CONFIRM_MS / 2;
    const doubt = { notice, atMs: nowMs, isEarly };
    if (!isEarly && !this.#isContradicted(doubt)) return this.#over(notice);
    this.#doubt = doubt; // W1
    return null;
  }

  /** Looks at the time; returns the end if it is to be believed by now. */
  check(nowMs: number, silenceMs: number): NodeEnd | null {
    if (this.#isOver) return null;
    const doubt = this.#doubt;
    if (doubt !== null && nowMs >= doubt.atMs + CONFIRM_MS) return this.#over(doubt.notice);
    return nowMs - this.#lastHeardMs < silenceMs + this.#slackMs ? null : this.#silent();
  }

  /** Our own silence, or the transport's, was not its. */
  excuse(nowMs: number, ms: number): void {
    this.#lastHeardMs = Math.min(nowMs, this.#lastHeardMs + ms);
    if (this.#doubt !== null) this.#doubt.atMs = Math.min(nowMs, this.#doubt.atMs + ms);
  }

  /** Only a new session shows that another incarnation has come: what was on the way does not. */
  #revive(direction: Direction, session: string): boolean {
    if (session === "" || this.#sessions[direction].has(session)) return false;
    this.#isOver = false;
    this.#isSilent = false;
    return true;
  }

  #remember(direction: Direction, session: string, nowMs: number): HeardSession {
    const sessions = this.#sessions[direction];
    const record = sessions.get(session) ?? { firstMs: nowMs, lastMs: nowMs };
    record.lastMs = nowMs;
    rememberLatest(sessions, session, record, SESSIONS_MAX);
    return record;
  }

  #endedBefore(notice: EndNotice): null {
    this.#earlier = notice;
    this.#endedEpoch = notice.epoch;
    return null;
  }

  /** The notice is about a predecessor of the process that was heard since, and not about one that was heard before that. */
  #isOutdated({ epoch, session, broadcastSession }: EndNotice): boolean {
    if (compareEpochs(epoch, this.#liveEpoch) >= 0) return false;
    return !this.#sessions.up.has(session) && !this.#sessions.all.has(broadcastSession);
  }

  #isDoubtedAlready({ epoch, speaker }: EndNotice): boolean {
    if (this.#doubt === null) return false;
    const { notice } = this.#doubt;
    const order = compareEpochs(epoch, notice.epoch);
    return order < 0 || (order === 0 && (speaker === "silence" || notice.speaker !== "silence"));
  }

  #isLive({ speaker, epoch }: EndNotice, nowMs: number): boolean {
    if (speaker !== "silence" || compareEpochs(epoch, this.#liveEpoch) !== 0) return false;
    return this.#liveEpochMs >= nowMs - CONFIRM_MS;
  }

  #isContradicted(doubt: Doubt): boolean {
    if (this.#isLive(doubt.notice, doubt.atMs)) return true;
    for (const direction of ["up", "all"] as const) {
      for (const [session, record] of this.#sessions[direction]) {
        const isLate = record.lastMs < doubt.atMs - CONFIRM_MS;
        if (!isLate && this.#contradicts(doubt, direction, session, record)) return true;
      }
    }
    return false;
  }

  /**
   * Whether a process that is heard in this session cannot be one that came after the end. Of a node that is only
   * concluded to be dead, every sign of life is one; of one that said so, or whose exit was seen, those that come from a
   * session that is not its own and is not younger.
   */
  #contradicts({ notice, atMs, isEarly }: Doubt, direction: Direction, session: string, heard: HeardSession): boolean {
    if (notice.speaker === "silence") return true;
    const own = direction === "up" ? notice.session : notice.broadcastSession;
    if (own === "" || own === session) return false;
    const known = this.#sessions[direction].get(own);
    if (known !== undefined) return heard.firstMs < known.firstMs;
    return isEarly || heard.firstMs <= atMs;
  }

  #silent(): NodeEnd {
    const { path } = this;
    const earlier = this.#earlier;
    this.#isOver = true;
    this.#isSilent = true;
    this.#doubt = null;
    if (this.#isHeard) return { path, epoch: formatEpoch(this.#liveEpoch), kind: "failed", reason: "silent" };
    if (earlier === null) return { path, epoch: "", kind: "failed", reason: "noproc" };
    return { path, epoch: formatEpoch(earlier.epoch), kind: earlier.kind, reason: earlier.reason };
  }

  #over({ epoch, kind, reason, session, broadcastSession }: EndNotice): NodeEnd {
    // What was heard of this incarnation must not contradict the end of its successor.
    for (const heard of [this.#sessions.up.get(session), this.#sessions.all.get(broadcastSession)])
      if (heard !== undefined) heard.lastMs = -Infinity;
    this.#isOver = true;
    this.#doubt = null;
    this.#endedEpoch = epoch;
    return { path: this.path, epoch: formatEpoch(epoch), kind, reason };
  }
}
