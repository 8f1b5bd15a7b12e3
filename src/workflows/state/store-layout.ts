/**
 * How runs lie in the tree's store, whose values and transactions are small. Most commits put one key.
 *
 * `run/<id>`        the summary, the name of the last page, and the changes since then, one JSON text a line
 * `page/<id>\n…`    earlier changes, compressed, in parts; each page names the one before. It counts once a run leads to it
 * `owned/<id>`      its owner, and the last version that the owner has to hear of
 * `due/<time>/<id>` it has no owner, and needs one from then on
 * `turn/<id>`       who has reserved it
 */
import { deflateRawSync, inflateRawSync } from "node:zlib";
import type { StoreCompare, StoreOperation, StoreVersion } from "../../../machines/store/requests.js";
import type { RunChange, RunSummary } from "../../../machines/workflows/records.js";
import type { Commit } from "./state-manager.js";

export const PREFIX = "ft/workflows/";

/** What the key of a run has. */
export interface Head {
  readonly summary: RunSummary;
  /** Empty before the first. */
  readonly page: string;
  readonly tail: Buffer;
  readonly revision: number;
}

/** One commit in the store's terms. */
export interface Planned {
  readonly compare: readonly StoreCompare[];
  /** To be written before: they may be more than a transaction takes. */
  readonly parts: readonly StoreOperation[];
  readonly operations: readonly StoreOperation[];
  readonly bytes: number;
  readonly head: Omit<Head, "revision">;
}

const TAIL_LENGTH_MAX = 6_000;
const EMPTY = { page: "", tail: Buffer.alloc(0) };
const PART_BYTES = 49_152;

export const runKey = (id: string): string => `${PREFIX}run/${id}`;
export const turnKey = (id: string): string => `${PREFIX}turn/${id}`;
export const pagesPrefix = (id: string): string => `${PREFIX}page/${id}\n`;

/** Numbers in the order of their texts. */
export const padded = (number: number): string => String(number).padStart(16, "0");

export const compress = (text: string): Uint8Array => deflateRawSync(text, { level: 1, memLevel: 5 });
export const expand = (bytes: unknown): string => inflateRawSync(bytes as Uint8Array).toString();

export function indexKey({ id, owner, dueMs }: RunSummary): string | null {
  if (owner !== null) return `${PREFIX}owned/${id}`;
  return dueMs === null ? null : `${PREFIX}due/${padded(dueMs)}/${id}`;
}

export function readHead({ value, revision }: StoreVersion): Head {
  const { buffer, byteOffset, length } = value as Uint8Array;
  const bytes = Buffer.from(buffer, byteOffset, length);
  const end = bytes.indexOf("\n");
  const [summary, page] = JSON.parse(bytes.toString("utf8", 0, end)) as [RunSummary, string];
  return { summary, page, tail: bytes.subarray(end + 1), revision };
}

/** The tail stays bytes: each commit would encode all of it again. */
function writeHead(summary: RunSummary, page: string, kept: Buffer, line: string) {
  const first = `${JSON.stringify([summary, page])}\n`;
  const start = Buffer.byteLength(first);
  const value = Buffer.allocUnsafe(start + kept.length + Buffer.byteLength(line));
  value.write(first);
  value.set(kept, start);
  value.write(line, start + kept.length);
  return { value, head: { summary, page, tail: value.subarray(start) } };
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
  const { value, head } =
    paged === null ? writeHead(summary, page, tail, line) : writeHead(summary, paged.page, EMPTY.tail, "");
  const [key, turn] = [runKey(summary.id), turnKey(summary.id)];
  const operations: StoreOperation[] = [{ type: "put", key, value }, ...reindex(before?.summary, commit)];
  if (paged !== null) operations.push(...paged.parts.slice(0, 1));
  if (isReserved) operations.push({ type: "delete", key: turn });
  return {
    compare: [
      { key, revision: before?.revision ?? 0 },
      ...(isReserved || before === null ? [] : [{ key: turn, exists: false }]),
    ], // WM1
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

function reindex(before: RunSummary | undefined, { summary, change }: Commit): readonly StoreOperation[] {
  const { id, owner, version, dueMs } = summary;
  if (owner === change.writer && owner === before?.owner) return [];
  const [old, key] = [before === undefined ? null : indexKey(before), indexKey(summary)];
  const operations: StoreOperation[] = old === null || old === key ? [] : [{ type: "delete", key: old }];
  if (key !== null) operations.push({ type: "put", key, value: { id, owner, version, dueMs } });
  return operations;
}
