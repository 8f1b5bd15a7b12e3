/**
 * One end of the _line_ on which two processes exchange events. It outlasts their sessions. A _post_ is one message with
 * events, and the session's acknowledgement passes it into the peer's care.
 *
 * EVL1. Posts are numbered. Those without an acknowledgement are repeated to the same process, which takes each number
 *       once, and never to another.
 * EVL2. An end at which posts have to wait tells its peer, and later ones for that target wait there. So a backlog stays in
 *       its sender's process: it fills no relay's heap, and does not die with one.
 * EVL3. A confined peer cannot take the room of the others, which share the bounds of `waiting.ts`. A peer that
 *       ignores EVL2 loses its session.
 * EVL4. If the peer's process is lost, the end knows what may be lost with it.
 * EVL5. A post that a dead process may have got can go to no successor. So few are sent to a peer that may be dead.
 */
import type { HindranceKind } from "../node/hindrance.js";

const MIB = 1_024 * 1_024;

const WINDOW_POSTS = 1_024;
const WINDOW_BYTES = 4 * MIB;
/** A peer may send a whole window before it hears of a pause, and more if that news has to be repeated. */
const WINDOWS_AFTER_PAUSE_MAX = 4;
const CONFINED_BYTES_MAX = 64 * MIB;
const PAUSES_BYTES_MAX = 16 * MIB;
const PAUSE_BYTES = 200;
/** A peer that gets posts is heard more often than this, unless the line is long. */
const QUIET_MS = 250;
/** About sixteen posts with a small event each. */
const QUIET_BYTES_MAX = 16_384;

/** So many events for one target wait at the end that says it. A count of 0 ends the pause. */
export interface Pause {
  readonly count: number;
  readonly kind: HindranceKind;
  readonly why: string;
  /** They wait for a node that stops or drains. Replies may still be sent, because it takes those. */
  readonly isOfStop: boolean;
  /** Their target has ended, and is not restarted. */
  readonly isLeftDown?: boolean;
}

export interface Size {
  readonly count: number;
  readonly bytes: number;
}

interface Kept {
  count: number;
  /** Null until the peer is told. */
  told: Pause | null;
  postsSincePause: number;
  bytesSincePause: number;
  /** The events that the peer has added behind these, as far as it has told. */
  addedCount: number;
}

export interface Line {
  /** Of the latest post that this end has taken. */
  takenNumber: number;
  unconfirmedPosts: number;
  unconfirmedBytes: number;
  /** What waits at the peer, by target. */
  readonly pauses: Map<string, Pause>;
  pausesBytes: number;
  /** What waits at this end, by target. */
  readonly kept: Map<string, Kept>;
  keptBytes: number;
  /** The peer passes events on to other processes, and so holds some that it has acknowledged. */
  isPeerRelay: boolean;
  isPeerConfined: boolean;
  /** Until when the latest event that was sent may wait. */
  sentUntilMs: number;
}

export function createLine(): Line {
  return {
    takenNumber: 0,
    unconfirmedPosts: 0,
    unconfirmedBytes: 0,
    pauses: new Map(),
    pausesBytes: 0,
    kept: new Map(),
    keptBytes: 0,
    isPeerRelay: false,
    isPeerConfined: false,
    sentUntilMs: -Infinity,
  };
}

// Sending

export function isWindowFull({ unconfirmedPosts, unconfirmedBytes }: Line): boolean {
  return unconfirmedPosts >= WINDOW_POSTS || unconfirmedBytes >= WINDOW_BYTES;
}

/**
 * A peer that has been quiet may have died meanwhile. It gets little, and nothing once it owes an answer, until it is
 * heard (EVL5). `owedMs` is the age of the oldest unconfirmed post, or 0.
 */
export function awaitsSignOfLife({ unconfirmedBytes }: Line, quietMs: number, owedMs: number): boolean {
  return quietMs > QUIET_MS && (owedMs > QUIET_MS || unconfirmedBytes >= QUIET_BYTES_MAX);
}

/** Returns whether to ask for an acknowledgement now, so that it comes before the window is full. */
export function noteSent(line: Line, bytes: number, untilMs: number): boolean {
  const before = quartersUsed(line);
  line.unconfirmedPosts++;
  line.unconfirmedBytes += bytes;
  line.sentUntilMs = Math.max(line.sentUntilMs, untilMs);
  return quartersUsed(line) > before;
}

function quartersUsed({ unconfirmedPosts, unconfirmedBytes }: Line): number {
  return Math.floor(4 * Math.max(unconfirmedPosts / WINDOW_POSTS, unconfirmedBytes / WINDOW_BYTES));
}

/** How many of these posts for one target a node that ends may send in spite of a pause, and stay within EVL3. */
export function lastPostsMax(posts: readonly { readonly bytes: number }[]): number {
  // One window may have been on its way when the pause began.
  const windows = WINDOWS_AFTER_PAUSE_MAX - 1;
  let bytes = 0;
  const firstTooLarge = posts.findIndex((post) => (bytes += post.bytes) > windows * WINDOW_BYTES);
  return Math.min(windows * WINDOW_POSTS, firstTooLarge === -1 ? posts.length : firstTooLarge);
}

/** The post was acknowledged, has come back, or was given up. */
export function noteSettled(line: Line, bytes: number): void {
  line.unconfirmedPosts--;
  line.unconfirmedBytes -= bytes;
}

/** Returns false if the peer names more targets than it can hold events for (EVL3). */
export function hearPause(line: Line, target: string, pause: Pause): boolean {
  const former = line.pauses.get(target);
  if (former !== undefined) line.pausesBytes -= bytesOfPause(target, former);
  if (pause.count === 0) line.pauses.delete(target);
  else {
    line.pauses.set(target, pause);
    line.pausesBytes += bytesOfPause(target, pause);
  }
  return line.pausesBytes <= PAUSES_BYTES_MAX;
}

function bytesOfPause(target: string, { why }: Pause): number {
  return PAUSE_BYTES + 2 * (target.length + why.length);
}

export function forgetPauses(line: Line): void {
  line.pauses.clear();
  line.pausesBytes = 0;
}

/** Whether a peer that was last heard at this time may have held further events, which no pause counts (EVL4). */
export function mayHaveHeldMore({ isPeerRelay, sentUntilMs }: Line, heardAtMs: number): boolean {
  return isPeerRelay && sentUntilMs > heardAtMs;
}

// Receiving

/** What to do with a post that has arrived (EVL1, EVL3). `bytes` is null for replies, which may pass a pause. */
export function judgeArrival(
  line: Line,
  { number, path }: { readonly number: number; readonly path: string },
  bytes: number | null,
): "take" | "known" | "endSession" {
  if (number <= line.takenNumber) return "known";
  const kept = line.kept.size === 0 ? undefined : line.kept.get(path);
  if (kept?.told && (bytes !== null || !kept.told.isOfStop)) {
    kept.postsSincePause++;
    kept.bytesSincePause += bytes ?? 0;
    const windows = Math.max(kept.postsSincePause / WINDOW_POSTS, kept.bytesSincePause / WINDOW_BYTES);
    if (windows > WINDOWS_AFTER_PAUSE_MAX) return "endSession";
  }
  line.takenNumber = number;
  return "take";
}

/** Returns false if the peer is confined, and this end holds too much for it already (EVL3). */
export function keep(line: Line, target: string, { count, bytes }: Size): boolean {
  if (line.isPeerConfined && line.keptBytes >= CONFINED_BYTES_MAX) return false;
  const kept = line.kept.get(target) ?? { count: 0, told: null, postsSincePause: 0, bytesSincePause: 0, addedCount: 0 };
  kept.count += count;
  line.kept.set(target, kept);
  line.keptBytes += bytes;
  return true;
}

/** Returns what to tell the peer of the events that wait for this reason, or null if it knows enough (EVL2). */
export function pauseToTell(line: Line, target: string, cause: Omit<Pause, "count">): Pause | null {
  const kept = line.kept.get(target);
  if (kept === undefined) return null;
  const { told } = kept;
  const isAlike = told?.kind === cause.kind && told.isOfStop === cause.isOfStop && told.isLeftDown === cause.isLeftDown;
  if (isAlike && told.count >= kept.count) return null;
  kept.told = { count: kept.count, ...cause };
  return kept.told;
}

/** A kept post has gone on, or was dropped. Returns whether to tell the peer that its pause is over. */
export function release(line: Line, target: string, { count, bytes }: Size): boolean {
  const kept = line.kept.get(target) as Kept;
  kept.count -= count;
  line.keptBytes -= bytes;
  if (kept.count > 0) return false;
  line.kept.delete(target);
  return kept.told !== null;
}

/** Returns the pauses to repeat in a new session, in which the peer may send before it hears them. */
export function renewPauses(line: Line): ReadonlyMap<string, Pause> {
  const pauses = new Map<string, Pause>();
  for (const [target, kept] of line.kept) {
    kept.postsSincePause = 0;
    kept.bytesSincePause = 0;
    if (kept.told !== null) pauses.set(target, kept.told);
  }
  return pauses;
}
