/** Promise 6: an actor applies its timers, results and posts in the order of their times, however late it runs. So does a run. */
import { broken, type Finding, held, undecided } from "../finding.js";
import { type History, indexBy } from "../history.js";
import type { AppRecord, RecordOf } from "../records.js";
import { checkApprovals } from "./whole-work.js";

/** Covers the rounding of times, and the difference between the clocks, in milliseconds. */
const CLOCK_ERROR_MS = 50;

/** The records between which the work of a visit has ended, or its post was made and committed. */
interface Arrival {
  readonly after: AppRecord | undefined;
  readonly before: AppRecord | undefined;
}

export function* inTimeCounts(history: History): Iterable<Finding> {
  yield* checkApprovals(history);
  const settled = indexBy(history.of("settled"), ({ work }) => work);
  const begun = indexBy(history.of("begun"), ({ id }) => id);
  const committed = indexBy(history.of("committed"), ({ id }) => id);
  for (const left of history.of("left")) {
    const { id, waitsFor } = left.visit;
    if (waitsFor.endsWith("Bare") || (left.cause !== "done" && left.cause !== "timeout")) continue;
    const returned = history
      .executionsOf(id)
      .find(({ start, end }) => (start.step ?? "dispatch") === "dispatch" && end?.outcome === "returned");
    const arrival: Arrival =
      waitsFor === "post"
        ? { after: begun.get(id), before: committed.get(id) }
        : { after: returned?.end, before: settled.get(id) };
    yield* checkVisit(left, arrival);
  }
}

function* checkVisit(left: RecordOf<"left">, { after, before }: Arrival): Iterable<Finding> {
  const { id, actor, waitsFor, sentMs, limitMs } = left.visit;
  const earliestMs = sentMs + limitMs - CLOCK_ERROR_MS;
  const latestMs = left.steppedMs + limitMs + CLOCK_ERROR_MS;
  // An actor that has run before the deadline had nothing to put in order.
  if (after === undefined || left.atMs < earliestMs) return;
  const situation = `a ${waitsFor} and a deadline`;
  if (before !== undefined && before.atMs < earliestMs) {
    const what = `${actor} timed out, although ${id} came ${Math.round(earliestMs - before.atMs)} ms before the deadline`;
    yield left.cause === "done" ? held(situation) : broken(situation, what, [after, before, left]);
  } else if (after.atMs > latestMs) {
    const what = `${actor} took ${id}, although it came ${Math.round(after.atMs - latestMs)} ms after the deadline`;
    if (after.atMs < left.atMs)
      yield left.cause === "timeout" ? held(situation) : broken(situation, what, [after, left]);
  } else {
    yield undecided(situation);
  }
}
