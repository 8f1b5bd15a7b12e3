/**
 * Who did what and when: a trail of the board's operations. It is state, not history of the log, so that it outlives both the log's
 * compaction and the tasks that it is about.
 *
 * Entries are numbered without gaps. `trail` has the entries of one decision under the number of the first, `trail span` which numbers
 * are kept, `trail readers` who waits for more, `witnesses` how far each sink has got.
 */
import { bytesOfData } from "../../state/plain-data.js";
import type { Board } from "../board.js";
import type { TrailEntry } from "./descriptions.js";
import { entriesIn, type Stretch } from "../notes.js";
import { PAGE_BYTES_MAX, type RequestOf, type TaskOutcome, type TrailPage } from "../requests.js";

type Span = readonly [first: number, next: number];

interface TrailReader {
  readonly lease: string;
  readonly what: string;
  /** Nothing after this number was for it. */
  readonly after: number;
}

/** Stretches that one decision forgets beyond those that make room for its own. */
const SHORTENED_MAX = 256;
/** Entries that come with a notice. */
const TOLD_ENTRIES_MAX = 4;

/** Keeps what one decision did, and forgets what is too much. */
export function keepTrail(board: Board): void {
  const { notes, limits } = board;
  if (notes.length === 0) return;
  const [first, next] = spanOf(board) ?? firstSpan(board);
  board.set("trail", String(next), notes.toStretch(board.nowMs, board.asker.caller));
  shorten(board, [first, next + notes.length]);
  if (first === next) board.wakeAt("trail", board.nowMs + limits.trailMs);
  if (board.size("trail readers") === 0) return;
  for (const [key, reader] of board.entries("trail readers")) tellReader(board, key, reader as TrailReader, next - 1);
}

/** One alarm is set as long as there are entries. */
export function shortenInTime(board: Board): void {
  const oldest = shorten(board, spanOf(board) ?? firstSpan(board));
  if (oldest !== undefined) board.wakeAt("trail", board.past(oldest[0]) + board.limits.trailMs);
}

function spanOf(board: Board): Span | undefined {
  return board.get("trail span", "") as Span | undefined;
}

/** From a token on: numbers grow also where a log was lost and made anew. */
function firstSpan(board: Board): Span {
  const first = board.token();
  return [first, first];
}

function stretchAt(board: Board, number: number): Stretch | undefined {
  return board.get("trail", String(number)) as Stretch | undefined;
}

/** Returns the oldest stretch that stays. */
function shorten(board: Board, [from, next]: Span): Stretch | undefined {
  const { trailMax, trailMs } = board.limits;
  let first = from;
  let oldest = stretchAt(board, first);
  for (let rest = SHORTENED_MAX + board.notes.length; oldest !== undefined && rest > 0; rest -= 1) {
    const [atMs, , { length }] = oldest;
    if (next - first - length < trailMax && board.nowMs - board.past(atMs) < trailMs) break;
    board.delete("trail", String(first));
    oldest = stretchAt(board, (first += length));
  }
  board.set("trail span", "", [first, next] satisfies Span);
  return oldest;
}

function tellReader(board: Board, key: string, { lease, what, after }: TrailReader, before: number): void {
  if (!board.notes.has(what)) return;
  board.delete("trail readers", key);
  const page = pageOf(board, { after: before, what, limit: TOLD_ENTRIES_MAX });
  board.count(bytesOfData(page));
  board.notify(lease, { type: "trail.grown", what, after, ...page });
}

/** A reader that waits for more is told when there is some. */
export function readTrail(board: Board, request: RequestOf<"trail.read">): TaskOutcome {
  const page = pageOf(board, request);
  const reader: TrailReader = { lease: board.asker.lease, what: request.what, after: page.last };
  const key = `${reader.lease} ${reader.what}`;
  const isWaiting = request.isWaiting && page.entries.length === 0;
  if (isWaiting && board.get("trail readers", key) === undefined) board.set("trail readers", key, reader);
  board.count(bytesOfData(page));
  return { type: "trail.entries", ...page };
}

type Wanted = Pick<RequestOf<"trail.read">, "after" | "what" | "limit">;

function pageOf(board: Board, wanted: Wanted): TrailPage {
  const span = spanOf(board) ?? [1, 1];
  const entries: TrailEntry[] = [];
  let bytes = 0;
  for (const entry of entriesOf(board, span, wanted)) {
    bytes += bytesOfData(entry);
    if (entries.push(entry) >= wanted.limit || bytes > PAGE_BYTES_MAX) return { entries, last: entry.number };
  }
  return { entries, last: span[1] - 1 };
}

function* entriesOf(board: Board, [first, next]: Span, { after, what }: Wanted): Iterable<TrailEntry> {
  if (after > 0 && after < first - 1) yield lossOf(board, after, first - 1);
  let number = Math.max(first, after + 1);
  if (number >= next) return;
  while (stretchAt(board, number) === undefined) number -= 1;
  for (let stretch = stretchAt(board, number); stretch !== undefined; stretch = stretchAt(board, number)) {
    for (const entry of entriesIn(stretch, number, what)) if (entry.number > after) yield entry;
    number += stretch[2].length;
  }
}

function lossOf({ nowMs }: Board, after: number, number: number): TrailEntry {
  const message = `${number - after} entries of the audit log were deleted before they were read: read faster, or raise trailMax and trailMs`;
  return { number, atMs: nowMs, what: "trail.lost", by: null, message };
}

/** A sink has all up to `last`; 0 only asks how far it has got. */
export function confirmTrail(board: Board, { name, last }: RequestOf<"trail.confirm">): TaskOutcome {
  const before = Number(board.get("witnesses", name) ?? 0);
  if (last > before) board.set("witnesses", name, last);
  return { type: "trail.confirmed", last: Math.max(before, last) };
}

export function forgetReader(board: Board, lease: string): void {
  for (const [key, reader] of board.entries("trail readers")) {
    if ((reader as TrailReader).lease === lease) board.delete("trail readers", key);
  }
}
