/** When a barrier opens, when it breaks, and what that means for those above and below it. */
import type { Facts } from "../state/log-machine.js";
import { reaches } from "../node/thresholds.js";
import { type BarrierEvent, barrierTable } from "./barrier.js";
import { type Counts, type Hall, type Plan, publicCounts, type Seat } from "./hall.js";
import type { BarrierNotice, BreakReason } from "./requests.js";

/** Whether they can go on (BA2). A barrier of which fewer are left than were to be enough needs them all. */
function isEnough({ threshold }: Plan, { arrived, expected, isForced }: Counts): boolean {
  if (isForced) return arrived > 0;
  const least = "count" in threshold ? { count: Math.min(threshold.count, expected) } : threshold;
  return reaches(least, arrived, expected);
}

/** Looks again whether enough are there: after each arrival, and whenever somebody has gone. */
export function settle(hall: Hall, name: string, facts: Facts): void {
  const plan = hall.plan(name);
  const counts = hall.counts(name);
  if (plan === undefined || counts === undefined) return;
  const isComplete = counts.state === "complete";
  if (isEnough(plan, counts) === isComplete) return;
  if (isComplete) reopen(hall, name, plan, counts, facts);
  else complete(hall, name, plan, counts, facts);
}

function next(counts: Counts, event: BarrierEvent["type"]): Counts {
  const state = barrierTable[counts.state][event];
  return state === "waiting" || state === "complete" ? { ...counts, state } : counts;
}

function complete(hall: Hall, name: string, { parent }: Plan, counts: Counts, facts: Facts): void {
  hall.wake(name, null);
  hall.count(name, next(counts, "barrier.completed"));
  if (parent === null) release(hall, name, facts);
  else arriveAbove(hall, name, parent, facts);
}

function reopen(hall: Hall, name: string, { parent, timeoutMs }: Plan, counts: Counts, facts: Facts): void {
  hall.count(name, { ...next(counts, "barrier.reopened"), isForced: false });
  hall.wake(name, counts.arrived === 0 ? null : timeoutMs);
  if (parent !== null) departAbove(hall, name, parent, facts);
}

// Between a barrier and its parent

function arriveAbove(hall: Hall, name: string, parent: string, facts: Facts): void {
  const above = hall.counts(parent);
  const seat = hall.seat(parent, name);
  if (above === undefined || seat === undefined) return breakUp(hall, name, "parent", `${parent} is gone`, facts);
  if (seat.at >= above.released) return arriveAt(hall, parent, name, seat, facts);
  // It missed the release (BA4).
  hall.sit(parent, name, { ...seat, at: above.released });
  release(hall, name, facts);
}

function departAbove(hall: Hall, name: string, parent: string, facts: Facts): void {
  const above = hall.counts(parent);
  const seat = hall.seat(parent, name);
  if (above === undefined || seat?.at !== above.generation) return;
  hall.sit(parent, name, { ...seat, at: above.released });
  hall.count(parent, { ...above, arrived: above.arrived - 1 });
  settle(hall, parent, facts);
}

export function arriveAt(hall: Hall, name: string, participant: string, seat: Seat, facts: Facts): void {
  const counts = hall.counts(name);
  if (counts === undefined) return;
  hall.sit(name, participant, { ...seat, at: counts.generation });
  hall.count(name, { ...counts, arrived: counts.arrived + 1 });
  if (counts.arrived === 0) hall.wake(name, hall.plan(name)?.timeoutMs ?? null);
  settle(hall, name, facts);
}

// The end of a generation

/** One decision lets all go on who are there, down to the leaves (BA1). */
function release(hall: Hall, name: string, facts: Facts): void {
  const counts = hall.counts(name);
  if (counts === undefined || barrierTable[counts.state]["barrier.released"] === undefined) return;
  const { generation, expected, seated, isInside } = counts;
  const late = expected - seated;
  begin(hall, name, { ...counts, released: generation, late, isInside: !isInside }, facts);
  tellAll(hall, name, generation, { type: "barrier.released", late: false, ...publicCounts(name, counts) });
  for (const child of barriersAt(hall, name, generation)) release(hall, child, facts);
}

/** All who are there are told why they do not go on (BA3); the barriers below break with it. */
export function breakUp(hall: Hall, name: string, reason: BreakReason, message: string, facts: Facts): void {
  const counts = hall.counts(name);
  if (counts === undefined || counts.arrived === 0) return;
  const { generation, state } = counts;
  begin(hall, name, counts, facts);
  tellAll(hall, name, generation, { type: "barrier.broken", reason, message, ...publicCounts(name, counts) });
  const below = `${name}, above it, broke: ${message}`;
  for (const child of barriersAt(hall, name, generation)) breakUp(hall, child, "parent", below, facts);
  const parent = hall.plan(name)?.parent ?? null;
  if (state === "complete" && parent !== null) departAbove(hall, name, parent, facts);
}

function begin(hall: Hall, name: string, counts: Counts, facts: Facts): void {
  hall.wake(name, null);
  hall.count(name, { ...counts, state: "waiting", generation: facts.token(), arrived: 0, isForced: false });
}

/** One notice for each client, however many of its participants are there. */
function tellAll(hall: Hall, name: string, generation: number, notice: BarrierNotice): void {
  const leases = new Set<string>();
  for (const [, { at, lease }] of hall.seats(name)) if (at === generation && lease !== null) leases.add(lease);
  for (const lease of leases) hall.tell(lease, notice);
}

function barriersAt(hall: Hall, name: string, generation: number): readonly string[] {
  const there = Array.from(hall.seats(name)).filter(([, { at, isBarrier }]) => isBarrier && at === generation);
  return there.map(([child]) => child);
}
