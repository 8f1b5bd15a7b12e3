/** No task completes half done, no signal that came in time is lost, and a restored backup has consistent books. */
import { missing, repeated } from "../check.js";
import { broken, type Finding, held, undecided, unfinished } from "../finding.js";
import type { History } from "../history.js";
import { APPROVAL_MS, IMPORT_ROWS, type Stored } from "../records.js";

/** Covers the rounding of times, and the difference between the clocks, in milliseconds. */
const CLOCK_ERROR_MS = 50;

export function* checkImports(history: History): Iterable<Finding> {
  const completed = Object.entries(history.stored?.imports ?? {}).filter(([, { state }]) => state === "completed");
  const received = history.of("imported").map(({ id, rows }) => [id, rows] as const);
  for (const [id, rows] of new Map([...received, ...completed.map(([each, { value }]) => [each, value] as const)])) {
    const what = `${id} has completed with ${String(rows)} of ${IMPORT_ROWS} rows`;
    yield rows === IMPORT_ROWS ? held("a completed import") : broken("a completed import", what);
  }
}

/** The step's time begins after `calledMs`, so a signal that was committed within `APPROVAL_MS` of that came in time. */
export function* checkApprovals(history: History): Iterable<Finding> {
  const situation = "a signal before its deadline";
  const runs = history.stored?.approvals;
  if (runs === undefined) return;
  for (const approved of history.of("approved")) {
    const { id, calledMs, atMs } = approved;
    const state = runs[id]?.state ?? "gone";
    const what = `${id} was approved in time, but is ${state}`;
    if (atMs > calledMs + APPROVAL_MS - CLOCK_ERROR_MS) yield undecided(situation);
    else if (state === "completed") yield held(situation);
    else yield (state === "failed" ? broken : unfinished)(situation, what, [approved]);
  }
}

/** Each event of an account sends one note to a ledger. A note may still be on its way. */
export function* checkBooks({ events, notes }: Stored): Iterable<Finding> {
  const situation = "the books after a restore";
  const invented = [...missing(notes, events), ...repeated(notes)];
  const lost = missing(events, notes);
  for (const id of invented) yield broken(situation, `a ledger has the note of ${id}, which no account has sent`);
  for (const id of lost) yield unfinished(situation, `no ledger has the note of ${id}`);
  if (invented.length + lost.length === 0) yield held(situation);
}
