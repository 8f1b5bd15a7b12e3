/** The reads of the simulated table of records. */
import type {
  EndedCount,
  EndedPage,
  EndedRead,
  EndedRecord,
  ListedRecord,
  ListRead,
  NewRow,
  RecordFilter,
  StoredRow,
  TaskRecord,
} from "../../../../machines/tasks/backlog/contract.js";
import type { Page } from "../../../../machines/tasks/requests.js";
import { type DeadRow, toTask } from "../../../../machines/tasks/rows.js";
import type { NumberedRecord } from "../../../../src/tasks/backlog/table.js";

type Records = ReadonlyMap<string, NumberedRecord>;

export function findEnded(records: Records, ids: readonly string[], keys: readonly string[]): readonly EndedRecord[] {
  return [...records.values()].flatMap(({ record }) => {
    const isWanted = ids.includes(record.id) || (record.key !== null && keys.includes(record.key));
    const ended = isWanted ? endedOf(record) : null;
    return ended === null ? [] : { id: record.id, ended };
  });
}

export function countEnded(records: Records): readonly EndedCount[] {
  const counts = new Map<string, EndedCount>();
  for (const { record } of records.values()) {
    const { type, state, end } = record;
    const name = `${state} ${type}`;
    if (end !== null) counts.set(name, { type, state, count: (counts.get(name)?.count ?? 0) + 1 });
  }
  return [...counts.values()];
}

export function readList(records: Records, rows: readonly NewRow[], read: ListRead): Page<StoredRow | ListedRecord> {
  const { filter, lanes, isNewestFirst, offset, limit } = read;
  const recorded = matching(records, filter).map(({ record, number }) => {
    const { id, type, state, createdMs, dueMs, endedMs } = record;
    const item = { id, type, state, sinceMs: endedMs ?? dueMs, ended: endedOf(record) };
    return { ms: filter.state === null ? createdMs : (endedMs ?? createdMs), source: 0, number, item };
  });
  const stored = rows
    .filter(({ lane }) => lanes.includes(lane))
    .map((row) => ({ ms: toTask(row.id, row.task).createdMs, source: 1, number: row.number, item: row }));
  const sorted = [...recorded, ...stored]
    .toSorted((one, other) => one.ms - other.ms || one.source - other.source || one.number - other.number)
    .map(({ item }) => item);
  const items = (isNewestFirst ? sorted.toReversed() : sorted).slice(offset, offset + limit);
  return { items, hasMore: sorted.length > offset + limit };
}

export function readEnded(records: Records, { filter, after, untilMs, limit }: EndedRead): EndedPage {
  const [afterMs, afterNumber] = after ?? [-1, 0];
  const matches = matching(records, filter)
    .map(({ record, number }) => ({ record, number, ms: record.endedMs ?? Infinity }))
    .filter(({ ms }) => ms <= untilMs)
    .toSorted((one, other) => one.ms - other.ms || one.number - other.number);
  const page = matches.filter(({ ms, number }) => (ms - afterMs || number - afterNumber) > 0).slice(0, limit);
  return {
    records: page.map(({ record, ms, number }) => ({ id: record.id, ended: endedOf(record), cursor: [ms, number] })),
    total: after === null ? matches.length : null,
  };
}

function matching(
  records: Records,
  { state, taskType, capability, omitsGivenUp, keptAfter }: RecordFilter,
): readonly NumberedRecord[] {
  return [...records.values()].filter(
    ({ record }) =>
      (state === null || record.state === state) &&
      (taskType === undefined || record.type === taskType) &&
      (capability === undefined || record.needs.includes(capability)) &&
      (omitsGivenUp !== true || !record.isGivenUp) &&
      (record.endedMs ?? Infinity) > (record.state === "dead" ? keptAfter.deadMs : keptAfter.otherMs),
  );
}

function endedOf({ task, end, failures, progress }: TaskRecord): DeadRow | null {
  if (end === null) return null;
  return progress === undefined ? [task, end, failures] : [task, end, failures, progress];
}
