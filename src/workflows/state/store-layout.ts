/**
 * How runs lie in the tree's store, whose values and transactions are small. Most commits put one key.
 *
 * `run/<id>`        the summary, the name of the last page, a `Mark`, and the changes since then, one JSON text a line
 * `page/<id>\n…`    earlier changes, compressed, in parts; each page names the one before. It counts once a run leads to it
 * `owned/<id>`      its owner, and the last version that the owner has to hear of
 * `due/<time>/<id>` it has no owner, and is ready with that rank, or from that time on
 * `turn/<id>`       who has reserved it
 * `ended/<id>`      it is a child that has ended, and its parent may not know that yet
 * `held/<id>`       it has ended, and the actor that started it has not released it
 * `deleted/<id>`    a bound has deleted it, and it still holds its id; see `store-tombstones.ts`
 * `undo:<key>/<id>` its actor has given it up, and it may still undo steps
 * `executor/<type>\n<id>`  it is parked until an orchestrator has this executor
 *
 * Runs in format 2 are indexed under `owned2/` and `due2/`, so that a process finds only the formats that it reads.
 * Formats 3 and 4 share `owned3/` and `due3/`. Formats 5 and 6 each have their own.
 */
import { deflateRawSync, inflateRawSync } from "node:zlib";
import { NEW_RUN_KEY, WORKFLOWS_PREFIX } from "../../../machines/store/ledger.js";
import type { StoreCompare, StoreOperation, StoreVersion } from "../../../machines/store/requests.js";
import { UNDO_PREFIX } from "../../../machines/workflows/given-up.js";
import type { QueueEntry, RunChange, RunSummary } from "../../../machines/workflows/records.js";
import { StateManagerError } from "../../base/errors.js";
import type { Commit } from "./state-manager.js";

export const PREFIX: string = WORKFLOWS_PREFIX;

/** The version of this layout. A head without a mark has version 1. */
const LAYOUT = 1;

/** The formats of definitions that this release can run. */
export const FORMATS: readonly number[] = [1, 2];
/** The formats of runs that have indexes of their own. */
export const INDEXED_FORMATS: readonly number[] = [1, 2, 3, 5, 6];

/** The time under `due/` of a parked run without a timer. Surveys begin after it. */
export const PARKED = 1;

/**
 * The `dueMs` of the stored summary is the time in the run's key under `due/`, and the mark has the real `dueMs`. A head
 * of release 0.1.0 may have no mark, and then the two are the same.
 */
interface Mark {
  readonly layout: number;
  readonly dueMs: number | null;
  readonly holdsId?: true;
}

/** The value of a key in an index. */
export type Indexed = Pick<RunSummary, "id" | "owner" | "version" | "nextExecutor"> &
  Partial<QueueEntry> & { readonly dueMs: number };

export type QueuedRun = Indexed & { readonly rankMs: number };

/** A transaction that moves a run within the queue. */
interface Move {
  readonly compare: StoreCompare[];
  readonly success: StoreOperation[];
}

/** What the key of a run has. */
export interface Head {
  readonly summary: RunSummary;
  /** The time in its key under `due/`. */
  readonly position: number | null;
  /** False if a release without marks has written it. */
  readonly isMarked: boolean;
  /** Its caller gave the id, so a bound that deletes the run leaves a tombstone. */
  readonly holdsId: boolean;
  /** Empty before the first. */
  readonly page: string;
  readonly tail: Buffer;
  readonly revision: number;
}

/** One commit in the store's terms. */
export interface Planned {
  readonly compare: readonly StoreCompare[];
  /** For each of its transactions. It lets a store that is nearly full reject a new top-level run. */
  readonly admission: readonly StoreCompare[];
  /** To be written before: they may be more than a transaction takes. */
  readonly parts: readonly StoreOperation[];
  readonly operations: readonly StoreOperation[];
  readonly bytes: number;
  readonly head: Omit<Head, "revision">;
}

const TAIL_LENGTH_MAX = 6_000;
const EMPTY = { page: "", tail: Buffer.alloc(0) };
export const PART_BYTES = 49_152;
/** Keys under `executor/` for one run: they must fit a transaction. */
const EXECUTORS_MAX = 20;

export const runKey = (id: string): string => `${PREFIX}run/${id}`;
export const turnKey = (id: string): string => `${PREFIX}turn/${id}`;
export const endedKey = (id: string): string => `${PREFIX}ended/${id}`;
export const heldKey = (id: string): string => `${PREFIX}held/${id}`;
export const tombstoneKey = (id: string): string => `${PREFIX}deleted/${id}`;
export const undoKey = (mark: string, id: string): string => `${PREFIX}${mark}/${id}`;
export const executorPrefix = (type: string): string => `${PREFIX}executor/${type}\n`;
export const familyOf = (format = 1): string => (format === 1 ? "" : String(format === 4 ? 3 : format));
export const duePrefix = (format: number | undefined, position?: number): string =>
  `${PREFIX}due${familyOf(format)}/${position === undefined ? "" : `${padded(position)}/`}`;
export const pagesPrefix = (id: string): string => `${PREFIX}page/${id}\n`;

/** Numbers in the order of their texts. */
export const padded = (number: number): string => String(number).padStart(16, "0");

export const compress = (text: string): Uint8Array => deflateRawSync(text, { level: 1, memLevel: 5 });
export const expand = (bytes: unknown): string => inflateRawSync(bytes as Uint8Array).toString();

/** The time in a key under `due/`. */
export const positionIn = ({ key }: StoreVersion): number => Number(key.split("/")[3]);

/** Reads a key under `due/`. One of a release up to 0.6.0 has no rank. */
export function queuedRunOf(entry: StoreVersion): QueuedRun {
  const run = entry.value as Indexed;
  return { ...run, rankMs: Math.min(run.rankMs ?? Infinity, positionIn(entry)) };
}

type Placed = Pick<Head, "summary" | "position">;

/** The keys of a run in the indexes. */
export function indexKeys({ summary: { id, owner, format, isParked, waitsFor }, position }: Placed): readonly string[] {
  if (owner !== null) return [`${PREFIX}owned${familyOf(format)}/${id}`];
  const awaited = isParked === true ? waitsFor.filter((each) => each.startsWith("executor:")) : [];
  const keys = awaited.slice(0, EXECUTORS_MAX).map((each) => executorPrefix(each.slice("executor:".length)) + id);
  return position === null ? keys : [duePrefix(format, position) + id, ...keys];
}

/** @throws StateManagerError if a newer release has written it in a layout that this one cannot read */
export function readHead({ key, value, revision }: StoreVersion): Head {
  const { buffer, byteOffset, length } = value as Uint8Array;
  const bytes = Buffer.from(buffer, byteOffset, length);
  const end = bytes.indexOf("\n");
  const [stored, page, mark] = JSON.parse(bytes.toString("utf8", 0, end)) as [RunSummary, string, Mark?];
  if (mark !== undefined && mark.layout > LAYOUT)
    throw new StateManagerError(
      `the key ${key} has layout ${mark.layout}, and this process reads up to ${LAYOUT}`,
      "update fractal-tree",
    );
  const summary = mark === undefined ? stored : { ...stored, dueMs: mark.dueMs };
  const isMarked = mark !== undefined;
  const holdsId = mark?.holdsId === true;
  return { summary, position: stored.dueMs, isMarked, holdsId, page, tail: bytes.subarray(end + 1), revision };
}

/** The tail stays bytes: each commit would encode all of it again. */
function writeHead(
  { summary, position, holdsId }: Placed & Pick<Head, "holdsId">,
  page: string,
  kept: Buffer,
  line: string,
) {
  const stored = position === summary.dueMs ? summary : { ...summary, dueMs: position };
  const mark: Mark = { layout: LAYOUT, dueMs: summary.dueMs, ...(holdsId && { holdsId }) };
  const first = `${JSON.stringify([stored, page, mark])}\n`;
  const start = Buffer.byteLength(first);
  const value = Buffer.allocUnsafe(start + kept.length + Buffer.byteLength(line));
  value.write(first);
  value.set(kept, start);
  value.write(line, start + kept.length);
  return { value, head: { summary, position, isMarked: true, holdsId, page, tail: value.subarray(start) } };
}

/** A ready run keeps its place in the queue until it gets an owner. */
function positionOf({ owner, dueMs, isParked, updatedMs, queue }: RunSummary, before: Head | null): number | null {
  if (owner !== null) return dueMs;
  if (dueMs !== 0) return dueMs ?? (isParked === true ? PARKED : null);
  const queuedMs = before?.summary.owner === null ? (before.position ?? 0) : 0;
  return Math.max(PARKED + 1, Math.min(updatedMs, queue?.rankMs ?? Infinity, queuedMs > PARKED ? queuedMs : Infinity));
}

/**
 * Moves a ready run to this time in the queue, if a clock that was ahead has queued it later. Surveys read no further than
 * the first timer that is not due, and would not find it. Returns null for any other run.
 */
export function planRequeue(head: Head, nowMs: number): Move | null {
  const { summary, position } = head;
  if (summary.owner !== null || summary.dueMs !== 0 || (position ?? 0) <= nowMs) return null;
  return planMove(head, nowMs);
}

/** Moves a run whose timer is due forward to its rank. */
export function planPromotion(head: Head): Move {
  return planMove(head, head.summary.queue?.rankMs ?? head.summary.createdMs);
}

function planMove(head: Head, position: number): Move {
  const { summary, holdsId, page, tail, revision } = head;
  const placed = { summary, position: Math.max(PARKED + 1, position), holdsId };
  const key = runKey(summary.id);
  const { value } = writeHead(placed, page, tail, "");
  return { compare: [{ key, revision }], success: [{ type: "put", key, value }, ...reindex(head, placed, "")] };
}

/** Null if a page is missing: the run was deleted since its head was read. */
export function readChanges(
  { summary, page, tail }: Head,
  parts: readonly StoreVersion[],
): readonly RunChange[] | null {
  const byKey = new Map(
    parts.map(({ key, value }) => [key.slice(pagesPrefix(summary.id).length), value as Uint8Array]),
  );
  const texts = [tail.toString()];
  for (let name = page; name !== "";) {
    const found = Array.from({ length: Number.parseInt(name) }, (_, part) => byKey.get(`${name}/${part}`));
    if (!found.every((part) => part !== undefined)) return null;
    const text = expand(Buffer.concat(found));
    name = text.slice(0, text.indexOf("\n"));
    texts.push(text.slice(name.length + 1));
  }
  return texts.toReversed().flatMap((text) =>
    text
      .split("\n")
      .slice(0, -1)
      .map((line) => JSON.parse(line) as RunChange),
  );
}

/** `unique` is a text that no other call gets. */
export function planCommit(commit: Commit, unique: () => string): Planned {
  const { summary, change, isReserved } = commit;
  const before = commit.cursor as Head | null;
  const { page, tail } = before ?? EMPTY;
  const line = `${JSON.stringify(change)}\n`;
  const paged =
    tail.length + line.length > TAIL_LENGTH_MAX
      ? toPage(summary.id, `${page}\n${tail.toString()}${line}`, unique())
      : null;
  const holdsId = before?.holdsId ?? commit.holdsId === true;
  const placed = { summary, position: positionOf(summary, before), holdsId };
  const { value, head } =
    paged === null ? writeHead(placed, page, tail, line) : writeHead(placed, paged.page, EMPTY.tail, "");
  const [key, turn] = [runKey(summary.id), turnKey(summary.id)];
  const operations: StoreOperation[] = [{ type: "put", key, value }, ...reindex(before, placed, change.writer)];
  if (summary.parent !== null && summary.endedMs !== null) operations.push(reportEnd(summary));
  operations.push(...reindexHeld(before?.summary, summary));
  if (summary.actor !== undefined) operations.push(...reindexUndo(before?.summary, summary));
  if (paged !== null) operations.push(...paged.parts.slice(0, 1));
  if (isReserved) operations.push({ type: "delete", key: turn });
  return {
    compare: [
      { key, revision: before?.revision ?? 0 },
      ...(isReserved || before === null ? [] : [{ key: turn, exists: false }]),
      ...(holdsId && before === null ? [{ key: tombstoneKey(summary.id), exists: false }] : []), // WTS1
    ], // WM1
    admission:
      before === null && summary.parent === null && commit.isAdmitted !== true
        ? [{ key: NEW_RUN_KEY, exists: false }]
        : [],
    parts: paged?.parts.slice(1) ?? [],
    operations: operations.concat(commit.writes as readonly StoreOperation[]),
    bytes: value.length + (paged?.parts[0]?.value.length ?? 0),
    head,
  };
}

/** A page's name begins with the number of its parts. */
function toPage(id: string, text: string, unique: string) {
  const bytes = compress(text);
  const length = Math.ceil(bytes.length / PART_BYTES);
  const page = `${length}-${unique}`;
  const parts = Array.from({ length }, (_, part) => {
    const value = bytes.subarray(part * PART_BYTES, (part + 1) * PART_BYTES);
    return { type: "put", key: `${pagesPrefix(id)}${page}/${part}`, value } as const;
  });
  return { page, parts };
}

export function reportEnd({ id, parent }: RunSummary): StoreOperation {
  return { type: "put", key: endedKey(id), value: { id, parent } };
}

function reindexHeld(before: RunSummary | undefined, { id, version, hold, endedMs }: RunSummary): StoreOperation[] {
  const key = heldKey(id);
  if (hold !== undefined && endedMs !== null)
    return [{ type: "put", key, value: { id, version, holder: hold.holder } }];
  return before?.hold !== undefined && before.endedMs !== null ? [{ type: "delete", key }] : [];
}

function reindexUndo(before: RunSummary | undefined, after: RunSummary): StoreOperation[] {
  const [old, mark] = [before, after].map((summary) => summary?.waitsFor.find((each) => each.startsWith(UNDO_PREFIX)));
  if (old === mark) return [];
  const operations: StoreOperation[] = [];
  if (old !== undefined) operations.push({ type: "delete", key: undoKey(old, after.id) });
  if (mark !== undefined) operations.push({ type: "put", key: undoKey(mark, after.id), value: after.id });
  return operations;
}

function reindex(before: Placed | null, placed: Placed, writer: string): readonly StoreOperation[] {
  const { id, owner, version, dueMs, format, nextExecutor, queue } = placed.summary;
  if (owner === writer && owner === before?.summary.owner && format === before.summary.format) return [];
  const keys = indexKeys(placed);
  const stale = before === null ? [] : indexKeys(before).filter((key) => !keys.includes(key));
  const value = {
    id,
    owner,
    version,
    dueMs: dueMs ?? 0,
    ...(nextExecutor !== undefined && { nextExecutor }),
    ...queue,
  };
  return [
    ...stale.map((key) => ({ type: "delete", key }) as const),
    ...keys.map((key) => ({ type: "put", key, value }) as const),
  ];
}
