/** Compares the `machine.dropped` lines with the truth. A line gathers the drops of many targets, so only sums are compared. */
import type { Loss } from "./losses.js";
import { obstaclesDuring } from "./routes.js";
import { GATHERING_MS, IN_FLIGHT_MS, RECOVERY_MS, type Violation } from "./rules.js";
import { describeEvent, type DropLine, type Life, type Truth } from "./truth.js";

export function* logViolations(truth: Truth, losses: readonly Loss[]): Iterable<Violation> {
  for (const line of truth.lines) {
    const problem = problemOf(line, truth.lives);
    if (problem !== null)
      yield { rule: "drop-warns", atMs: line.atMs, what: `"${line.text}" of ${line.path} ${problem}` };
  }
  yield* falseDrops(truth.lines, losses);
  yield* silentLosses(truth, losses);
}

function problemOf(line: DropLine, lives: readonly Life[]): string | null {
  const { path, target, type, count, unknownCount = 0, level, text } = line;
  if (path === undefined || target === undefined || type === undefined || count === undefined) return "lacks a field";
  if (unknownCount > count) return "has an unknownCount above its count";
  if (unknownCount > 0 && !text.includes("may have arrived")) return 'does not say "may have arrived"';
  return level === "warn" || (level === "info" && stopsWithTarget(line, lives)) ? null : `has the level ${level}`;
}

/** Whether the line's process and its target were stopping together, as the nodes of a whole tree or subtree do. */
function stopsWithTarget({ process, target, atMs }: DropLine, lives: readonly Life[]): boolean {
  const leaving = lives.filter(({ leavingMs }) => leavingMs <= atMs);
  const own = leaving.filter((life) => life.process === process && atMs <= life.endMs);
  const targets = leaving.filter(({ path, place }) => path === target || place === target);
  return own.some(({ leavingMs }) => targets.some(({ endMs }) => leavingMs <= endMs));
}

/** An event cannot be dropped before it is sent, so the sum must hold at each line. */
function* falseDrops(lines: readonly DropLine[], losses: readonly Loss[]): Iterable<Violation> {
  let certainCount = 0;
  for (const { count = 0, unknownCount = 0, atMs } of lines) {
    certainCount += count - unknownCount;
    const lostCount = losses.filter(({ event }) => event.atMs <= atMs).length;
    if (certainCount <= lostCount) continue;
    const what = `the log has called ${certainCount} events dropped, but only ${lostCount} of those sent so far are lost`;
    yield { rule: "no-false-drop", atMs, what };
  }
}

/** A lower bound stands for any number of the events that were sent before it. */
function* silentLosses({ lines, lives }: Truth, losses: readonly Loss[]): Iterable<Violation> {
  const boundMs = lines.findLast(({ isLowerBound }) => isLowerBound === true)?.atMs ?? -Infinity;
  const due = losses.filter((loss) => loss.event.atMs > boundMs && !mayHaveLostItsLine(loss, lives));
  for (const [index, { event, deadlineMs }] of due.entries()) {
    const loggedCount = lines.reduce((sum, { count = 0, atMs }) => sum + (atMs >= event.atMs ? count : 0), 0);
    const lostCount = due.length - index;
    if (lostCount <= loggedCount) continue;
    const what = `${lostCount} events are lost from ${describeEvent(event)} on, but the log counts only ${loggedCount} since`;
    yield { rule: "no-silent-loss", atMs: deadlineMs, what };
  }
}

/**
 * Whether a node that may have had to log the event was killed before its line was due. A kill that is the event's first
 * mishap does not count, unless it is the sender's: the nodes that live on must report what that kill has lost.
 */
function mayHaveLostItsLine({ event, route, deadlineMs }: Loss, lives: readonly Life[]): boolean {
  const dueMs = deadlineMs + RECOVERY_MS + GATHERING_MS;
  const isKilledEarly = ({ end, endMs }: Life): boolean => end === "killed" && event.atMs <= endMs && endMs <= dueMs;
  const followsMishap = ({ endMs }: Life): boolean =>
    obstaclesDuring(route.obstacles, event.atMs, endMs).some(({ fromMs }) => fromMs < endMs) ||
    endMs > event.atMs + IN_FLIGHT_MS;
  // The nodes above a sender that has stopped log for it.
  const ofSender = lives.filter(({ process, readyMs }) => process === event.sender.process && readyMs <= event.atMs);
  return (
    isKilledEarly(event.sender) ||
    [...ofSender, ...route.lives].some((life) => isKilledEarly(life) && followsMishap(life))
  );
}
