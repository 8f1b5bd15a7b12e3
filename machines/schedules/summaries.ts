/** What `get` and `list` show of schedules. */
import { pageFactorOf } from "../state/page-factor.js";
import { hasDispatcher, noDispatcher } from "./dispatchers.js";
import { whyBlocked } from "./health.js";
import type { ScheduleAnswer, ScheduleRequest, ScheduleSummary } from "./requests.js";
import type { ScheduleTables, SpecRow } from "./tables.js";

const UNLISTED = "no running replica lists it in its option schedules, so it does not fire";

const PAGE_MAX = 50;
/** Each page reads and sorts all names, so a long list needs long pages. */
const PAGE_FACTOR_MAX = 40;

export function summaryOf(tables: ScheduleTables, name: string): ScheduleSummary | null {
  const spec = tables.spec(name);
  if (spec === undefined) return null;
  const { timing, target, overlap, missed, graceMs } = spec;
  const { isPaused, nextMs, retry, manual, starting, recent } = tables.state(name);
  return {
    name,
    timing,
    target: { kind: target.kind, name: target.name },
    overlap,
    missed,
    graceMs,
    isPaused,
    nextMs: spec.isUnlisted === true ? null : nextMs,
    problem: problemOf(tables, spec, retry?.problem ?? null),
    starting: [...(starting === null ? [] : [starting.tick]), ...manual].map(({ id }) => id),
    recent,
  };
}

function problemOf(tables: ScheduleTables, { target, isUnlisted }: SpecRow, ofRetry: string | null): string | null {
  if (isUnlisted === true) return UNLISTED;
  return target.kind === "workflow" && !hasDispatcher(tables, target.group) ? noDispatcher(target.group) : ofRetry;
}

/** Sorted by name, without the schedules that a later release has written. */
export function listSchedules(
  tables: ScheduleTables,
  request: Extract<ScheduleRequest, { readonly type: "schedule.list" }>,
): ScheduleAnswer {
  const { prefix, after, offset = 0, limit, only } = request;
  const names = tables
    .keys("specs")
    .filter((name) => name > after && name.startsWith(prefix) && !tables.isTooNew(name))
    .filter((name) => only === undefined || isCounted(tables, name, only));
  const pageMax = PAGE_MAX * pageFactorOf(request, PAGE_FACTOR_MAX);
  const page = names.toSorted().slice(offset, offset + Math.min(limit, pageMax));
  const schedules = page.flatMap((name) => summaryOf(tables, name) ?? []);
  const hasMore = names.length > offset + page.length;
  return { type: "schedule.listed", schedules, hasMore, ...(only && { total: names.length }) };
}

function isCounted(tables: ScheduleTables, name: string, as: "paused" | "blocked"): boolean {
  const state = tables.state(name);
  return as === "paused" ? state.isPaused : whyBlocked(tables, tables.spec(name) as SpecRow, state) !== "";
}
