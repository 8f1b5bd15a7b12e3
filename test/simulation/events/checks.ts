/** Holds the truth of a run against the rules. */
import { Batches } from "./batches.js";
import { logViolations } from "./log-checks.js";
import { type Loss, violationBy } from "./losses.js";
import { type Route, Routes } from "./routes.js";
import { HOP_MARGIN_MS, UNNOTICED_STALL_MS, type Violation } from "./rules.js";
import { describeEvent, type Life, type SentEvent, type Truth } from "./truth.js";

/** Returns all violations, the earliest first. */
export function violationsOf(truth: Truth): Violation[] {
  const routes = new Routes(truth);
  const losses = lossesOf(truth, routes);
  const violations = [
    ...doubles(truth),
    ...reorders(truth, routes),
    ...lateEvents(truth, routes),
    ...losses.flatMap((loss) => violationBy(loss) ?? []),
    ...logViolations(truth, losses),
  ];
  return violations.toSorted((one, other) => one.atMs - other.atMs);
}

function* doubles({ sent, applications }: Truth): Iterable<Violation> {
  const applied = new Set<number>();
  for (const { id, receiver, atMs } of applications) {
    const event = sent[id] as SentEvent;
    const isWrong = applied.has(id) || receiver.place !== event.target;
    const how = applied.has(id) ? "again " : "";
    if (isWrong)
      yield { rule: "at-most-once", atMs, what: `${describeEvent(event)}, is applied ${how}by ${receiver.path}` };
    applied.add(id);
  }
}

function* reorders({ sent, applications }: Truth, routes: Routes): Iterable<Violation> {
  const latest = new Streams();
  for (const { id, receiver, atMs } of applications) {
    const event = sent[id] as SentEvent;
    const { isToPool, lives } = routes.of(event);
    if (isToPool && lives.some((life) => mayHaveGivenBack(life, event, atMs))) continue;
    const destination = isToPool ? receiver.path : event.target;
    const latestId = latest.get(event.sender, destination) ?? -1;
    if (id < latestId)
      yield { rule: "in-order", atMs, what: `${describeEvent(event)}, is applied after event ${latestId}` };
    else latest.set(event.sender, destination, id);
  }
}

/** A member that stops gives its events back, and by then the other members have got later ones. */
function mayHaveGivenBack({ place, end, leavingMs, endMs }: Life, event: SentEvent, appliedMs: number): boolean {
  return place === event.target && end === "stopped" && event.atMs <= endMs && leavingMs <= appliedMs;
}

function* lateEvents(truth: Truth, routes: Routes): Iterable<Violation> {
  const { sent, applications, commandTimeoutMs } = truth;
  const batches = new Batches(truth);
  for (const { id, atMs } of applications) {
    const event = sent[id] as SentEvent;
    const route = routes.of(event);
    const ageMs = Math.round(atMs - event.atMs);
    const ageMaxMs = commandTimeoutMs + route.hops * HOP_MARGIN_MS + unnoticedMsOf(route, event.atMs, atMs);
    if (ageMs > ageMaxMs && ageMs > ageMaxMs + batches.shrinkingMsOf(event, atMs))
      yield { rule: "bounded-wait", atMs, what: `${describeEvent(event)}, is applied after ${ageMs} ms` };
  }
}

function unnoticedMsOf({ obstacles }: Route, sentMs: number, appliedMs: number): number {
  const stalls = obstacles.filter(({ kind }) => kind === "stall");
  const overlapsMs = stalls.map(({ fromMs, untilMs }) => Math.min(untilMs, appliedMs) - Math.max(fromMs, sentMs));
  return overlapsMs.reduce((sum, ms) => sum + Math.min(Math.max(0, ms), UNNOTICED_STALL_MS), 0);
}

/** In the order in which the events were sent. */
function lossesOf({ sent, applications, commandTimeoutMs, places }: Truth, routes: Routes): Loss[] {
  const appliedMs = new Map(applications.map(({ id, atMs }) => [id, atMs]));
  const nextAppliedMs = new Streams();
  const losses: Loss[] = [];
  for (const event of sent.toReversed()) {
    const { id, sender, target, atMs } = event;
    const overtakenMs = nextAppliedMs.get(sender, target) ?? Infinity;
    const ownMs = appliedMs.get(id);
    if (ownMs !== undefined) nextAppliedMs.set(sender, target, ownMs);
    else {
      // Each member of a pool has a line of its own, and gets its turn.
      const turns = routes.of(event).isToPool ? (places.find(({ path }) => path === target)?.processes.length ?? 1) : 1;
      const isOfStream = (other: SentEvent): boolean => other.sender === sender && other.target === target;
      const firstSentAfter = (fromMs: number): number =>
        sent
          .filter((other) => isOfStream(other) && other.atMs >= fromMs)
          .slice(0, turns)
          .at(-1)?.atMs ?? fromMs;
      losses.push({ event, route: routes.of(event), deadlineMs: atMs + commandTimeoutMs, overtakenMs, firstSentAfter });
    }
  }
  return losses.toReversed();
}

/** A number for each pair of a sender's life and a destination. */
class Streams {
  readonly #numbers = new Map<Life, Map<string, number>>();

  get(sender: Life, destination: string): number | undefined {
    return this.#numbers.get(sender)?.get(destination);
  }

  set(sender: Life, destination: string, value: number): void {
    const numbers = this.#numbers.get(sender) ?? new Map<string, number>();
    numbers.set(destination, value);
    this.#numbers.set(sender, numbers);
  }
}
