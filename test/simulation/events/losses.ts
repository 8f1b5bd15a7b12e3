/** Decides whether the rules allow the loss of an event. They accept four reasons, each with its function. */
import { clearMsOf, type Obstacle, obstaclesDuring, type Route } from "./routes.js";
import { HOP_MARGIN_MS, IN_FLIGHT_MS, QUIET_LINE_MS, SLOW_IN_FLIGHT_MS, type Violation } from "./rules.js";
import { describeEvent, type Life, type SentEvent } from "./truth.js";

export interface Loss {
  readonly event: SentEvent;
  readonly route: Route;
  /** When its wait was over. */
  readonly deadlineMs: number;
  /** When a later event of its sender for its target was first applied; infinite if none was. */
  readonly overtakenMs: number;
  /** When its sender first sent an event to its target from this time on. */
  firstSentAfter(fromMs: number): number;
}

/** Returns null if the rules allow the loss. */
export function violationBy(loss: Loss): Violation | null {
  const { event, route } = loss;
  if (hasWaitedInVain(loss) || hasDiedWithSender(loss) || wasLeftBySender(loss)) return null;
  if (route.lives.some((life) => hasDiedWith(life, loss))) return null;
  const met = [event.sender, ...route.lives].filter((life) => meetsEndOf(life, loss));
  const last = met.toSorted((one, other) => one.endMs - other.endMs).at(-1);
  const what = `${describeEvent(event)}, is lost`;
  if (last === undefined) return { rule: "no-loss", atMs: event.atMs, what };
  const rule = last.end === "stopped" ? "stop-loses-nothing" : "kill-loses-little";
  return { rule, atMs: event.atMs, what: `${what}; ${last.path} was ${last.end} at ${Math.round(last.leavingMs)}` };
}

/** The route was never clear during its wait. A later event that arrived in that time proves the opposite, except at a pool. */
function hasWaitedInVain(loss: Loss): boolean {
  const { route, deadlineMs, overtakenMs } = loss;
  if (!route.isToPool && overtakenMs < deadlineMs - route.hops * HOP_MARGIN_MS) return false;
  return mayBeUndeliveredAt(deadlineMs, loss);
}

/** It may still have been in its sender when that ended abruptly. */
function hasDiedWithSender(loss: Loss): boolean {
  const { sender } = loss.event;
  return sender.end !== "stopped" && mayBeUndeliveredAt(sender.endMs, loss);
}

/** Its sender stopped, and could hand it to no neighbour: a line failed, or the sender was the root, which has no parent. */
function wasLeftBySender(loss: Loss): boolean {
  const { leavingMs, endMs, process } = loss.event.sender;
  const obstacles = process === "root" ? loss.route.obstacles : ofLinesIn(loss.route);
  return mayBeUndeliveredAt(leavingMs, loss) && obstaclesDuring(obstacles, leavingMs, endMs).length > 0;
}

/**
 * It may have been in a relay or receiver that ended abruptly, or was sent before that end could be noticed. A stop that
 * the neighbours cannot hear of is as abrupt for them as a kill. On a quiet line, only an event that gets no
 * acknowledgement shows the end, until the silence does.
 */
function hasDiedWith({ end, leavingMs, endMs }: Life, loss: Loss): boolean {
  const ofLines = ofLinesIn(loss.route);
  if (end === "stopped" && obstaclesDuring(ofLines, leavingMs, endMs).length === 0) return false;
  if (!mayBeUndeliveredAt(leavingMs, loss)) return false;
  const noticedMs = Math.min(loss.firstSentAfter(endMs), endMs + QUIET_LINE_MS);
  return loss.event.atMs <= Math.max(crossedMsOf(ofLines, endMs, loss), crossedMsOf(ofLines, noticedMs, loss));
}

function ofLinesIn({ obstacles }: Route): readonly Obstacle[] {
  return obstacles.filter(({ kind }) => kind !== "absence" && kind !== "slowReceiver");
}

function mayBeUndeliveredAt(atMs: number, loss: Loss): boolean {
  return atMs < Infinity && atMs <= crossedMsOf(loss.route.obstacles, loss.event.atMs, loss);
}

/** By when a message that sets out at `atMs` has crossed the route, if it has to wait for these obstacles. */
function crossedMsOf(obstacles: readonly Obstacle[], atMs: number, { event, route, deadlineMs }: Loss): number {
  const isSlow = obstaclesDuring(route.slowLines, event.atMs, deadlineMs).length > 0;
  const inFlightMs = isSlow ? SLOW_IN_FLIGHT_MS : IN_FLIGHT_MS;
  return clearMsOf(obstacles, atMs, inFlightMs) + inFlightMs;
}

/** Only chooses the name of the broken rule: the life ended while the event waited, or at most one wait before. */
function meetsEndOf({ leavingMs, endMs }: Life, loss: Loss): boolean {
  const { event, deadlineMs } = loss;
  return mayBeUndeliveredAt(leavingMs, loss) && event.atMs - endMs < deadlineMs - event.atMs;
}
