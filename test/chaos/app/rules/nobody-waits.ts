/** Promise 8: once the faults are over and the operator has applied the remedies, no actor is left waiting. */
import { type Finding, held, unfinished } from "../finding.js";
import { type History, indexBy } from "../history.js";
import type { Stored } from "../records.js";

const DISTURBED = "an actor that waits through a fault or a failure";
const RESTORED = "an actor that waits in a restored backup";

export function* nobodyWaitsForNothing(history: History): Iterable<Finding> {
  const { stored, restore, calm } = history;
  const exits = indexBy(history.of("left"), ({ visit }) => visit.id);
  for (const { visit, atMs } of history.of("entered")) {
    const exitMs = exits.get(visit.id)?.atMs;
    if (exitMs === undefined) continue;
    const hasFailed = history.executionsOf(visit.id).some(({ end }) => end?.outcome !== "returned");
    if (hasFailed || !calm.covers([atMs, exitMs])) yield held(DISTURBED);
  }
  yield* checkWaiting(history, DISTURBED, stored);
  if (restore === null) return;
  yield* restore.records.filter(({ type }) => type === "left").map(() => held(RESTORED));
  yield* checkWaiting(history, RESTORED, restore.stored);
}

function* checkWaiting(history: History, situation: string, stored: Stored | undefined): Iterable<Finding> {
  for (const { id, visit, why } of stored?.waiting ?? []) {
    const entered = history.of("entered").find((each) => each.visit.id === visit);
    const last = history.executionsOf(visit).at(-1);
    yield unfinished(situation, `${id} still waits: ${why}`, [entered, last?.start, last?.abort, last?.end]);
  }
}
