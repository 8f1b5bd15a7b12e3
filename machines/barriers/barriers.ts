/**
 * Barriers by name: participants wait for each other and go on together, again and again.
 *
 * BA1. A generation ends once, by one decision for all who are there.
 * BA2. Nobody goes on before enough have arrived, or the time is over at a barrier that releases then.
 * BA3. Whoever arrived is told how its generation ended: nobody waits for one that is over.
 * BA4. Who missed a release goes on at once, and is in time for the next one.
 * BA5. Generations grow, also from a barrier to the next one of its name.
 * BA6. A participant counts once in a generation.
 * BA7. No barrier is above itself.
 * BA8. A crash breaks a generation also for the known participants that have not arrived: their next arrival fails, once.
 */
import type { Decision, Facts, LogMachine, Proposal, Refusal } from "../state/log-machine.js";
import { unknownRequest } from "../state/unknown-request.js";
import { arriveAt, breakUp, settle } from "./gates.js";
import { type Barrier, type Counts, type Crash, Hall, type Plan, publicCounts, type Seat, settledAt } from "./hall.js";
import { endLease, join, leave, type Of, type Outcome, remove } from "./membership.js";
import {
  refuseCycle,
  refuseGate,
  refuseOther,
  refusePlan,
  refuseSeat,
  refuseSecondArrival,
  refuseSize,
  refuseUnknown,
} from "./refusals.js";
import type {
  BarrierAnswer,
  BarrierDescription,
  BarrierNotice,
  BarrierRefusal,
  BarrierRequest,
  BarriersOptions,
  Gate,
} from "./requests.js";

type Limits = Required<BarriersOptions>;

const DEFAULTS: Limits = { barriersMax: 64, participantsMax: 10_000 };

const PLAN = {
  threshold: { fraction: 1 },
  timeoutMs: 30_000,
  onTimeout: "fail",
  onCrash: "break",
  parent: null,
  isDouble: false,
} as const;

const SHOWN_MAX = 100;

export function createBarriers(
  options: BarriersOptions = {},
): LogMachine<BarrierRequest, BarrierAnswer, BarrierNotice> {
  const limits: Limits = { ...DEFAULTS, ...options };
  return {
    name: "barriers",
    version: 1,
    // A small request ends a barrier of any size.
    maySpanRecords: true,
    decide(tables, proposal, facts): Decision<BarrierAnswer, BarrierNotice> {
      const hall = new Hall(tables);
      const outcome = answer(hall, proposal, facts, limits);
      return "refusal" in outcome ? outcome : hall.answering(outcome);
    },
    left: (tables, lease, facts) => endLease(new Hall(tables), lease, facts).effects,
    rang: (tables, name, facts) => endTime(new Hall(tables), name, facts).effects,
  };
}

function answer(
  hall: Hall,
  { request, lease }: Proposal<BarrierRequest>,
  facts: Facts,
  limits: Limits,
): BarrierAnswer | { readonly refusal: Refusal } {
  switch (request.type) {
    case "barrier.create":
      return create(hall, request, facts, limits);
    case "barrier.list":
      return { type: "barrier.listed", names: Array.from(hall.entries("barriers"), ([name]) => name) };
    case "barrier.arrive":
    case "barrier.join":
    case "barrier.leave":
    case "barrier.remove":
    case "barrier.describe":
      return answerIfExists(hall, request, lease, facts, limits);
    default:
      return unknownRequest(request, "barriers");
  }
}

function answerIfExists(
  hall: Hall,
  request: Exclude<BarrierRequest, Of<"barrier.create" | "barrier.list">>,
  lease: string,
  facts: Facts,
  limits: Limits,
): Outcome {
  const { name } = request;
  const plan = hall.plan(name);
  const counts = hall.counts(name);
  if (plan === undefined || counts === undefined) return { refusal: refuseUnknown(name) };
  switch (request.type) {
    case "barrier.arrive":
      return arrive(hall, request, lease, { plan, counts }, facts);
    case "barrier.join":
      return join(hall, request, lease, counts, limits);
    case "barrier.leave":
      return leave(hall, request, { plan, counts }, facts);
    case "barrier.remove":
      remove(hall, name, "it was removed", facts);
      return { type: "barrier.removed" };
    case "barrier.describe":
      return { type: "barrier.described", barrier: describe(hall, name, plan, counts) };
    default:
      return request satisfies never;
  }
}

// Create

function create(hall: Hall, request: Of<"barrier.create">, facts: Facts, limits: Limits): Outcome {
  const { type: _, name, ...options } = request;
  const plan: Plan = { ...PLAN, ...options };
  const present = hall.plan(name);
  if (present !== undefined) return compare(name, plan, present);
  const expected = typeof plan.participants === "number" ? plan.participants : plan.participants.length;
  const refusal =
    refusePlan(name, plan) ??
    refuseCycle(hall, name, plan) ??
    refuseSize(hall, expected, limits) ??
    sitAbove(hall, name, plan.parent);
  if (refusal !== null) return { refusal };
  open(hall, name, plan, expected, facts);
  return { type: "barrier.created", isNew: true };
}

function compare(name: string, plan: Plan, present: Plan): Outcome {
  const keys = Object.keys(PLAN).concat("participants") as (keyof Plan)[];
  const others = keys.filter((key) => JSON.stringify(plan[key]) !== JSON.stringify(present[key]));
  return others.length === 0 ? { type: "barrier.created", isNew: false } : { refusal: refuseOther(name, others) };
}

function open(hall: Hall, name: string, plan: Plan, expected: number, facts: Facts): void {
  const names = typeof plan.participants === "number" ? [] : plan.participants;
  hall.set("barriers", name, plan);
  hall.count(name, {
    state: "waiting",
    // BA5
    generation: facts.token(),
    released: 0,
    arrived: 0,
    expected,
    seated: names.length,
    late: 0,
    isForced: false,
    isInside: false,
  });
  for (const participant of names) hall.sit(name, participant, { lease: null, at: 0, isBarrier: false });
}

/** A barrier has its seat at its parent from the beginning: what is wrong shows at once, not at the first release. */
function sitAbove(hall: Hall, name: string, parent: string | null): BarrierRefusal | null {
  if (parent === null) return null;
  const plan = hall.plan(parent);
  const counts = hall.counts(parent);
  if (plan === undefined || counts === undefined) return refuseUnknown(parent);
  const seat = hall.seat(parent, name);
  if (seat === undefined && counts.seated >= counts.expected) return refuseSeat(parent, name, plan, counts);
  if (seat?.at === counts.generation) return refuseSecondArrival(parent, name);
  if (seat === undefined) hall.count(parent, { ...counts, seated: counts.seated + 1 });
  hall.sit(parent, name, { lease: null, at: counts.released, isBarrier: true });
  return null;
}

// Arrive

function arrive(
  hall: Hall,
  { name, participant, gate }: Of<"barrier.arrive">,
  lease: string,
  { plan, counts }: Barrier,
  facts: Facts,
): Outcome {
  const seat = hall.seat(name, participant);
  if (seat === undefined && counts.seated >= counts.expected) {
    return { refusal: refuseSeat(name, participant, plan, counts) };
  }
  if (seat?.isBarrier === true) return { refusal: refuseSeat(name, participant, plan, counts) };
  // BA6
  if (seat?.at === counts.generation) return { refusal: refuseSecondArrival(name, participant) };
  const isLate = seat === undefined ? counts.late > 0 : seat.at < counts.released;
  if (isLate) return passLate(hall, name, participant, lease, counts);
  if (plan.isDouble && gate !== gateOf(counts)) return { refusal: refuseGate(name, gateOf(counts)) };
  const { crash } = counts;
  if (seat !== undefined && crash !== undefined && hasMissed(seat, crash))
    return failLate(hall, name, participant, lease, { ...counts, crash });
  if (seat === undefined) hall.count(name, { ...counts, seated: counts.seated + 1 });
  arriveAt(hall, name, participant, { lease, at: 0, isBarrier: false }, facts);
  return { type: "barrier.waiting", ...publicCounts(name, counts), arrived: counts.arrived + 1 };
}

/** It missed a release (BA4). */
function passLate(hall: Hall, name: string, participant: string, lease: string, counts: Counts): Outcome {
  const { released, seated, late } = counts;
  const isNew = hall.seat(name, participant) === undefined;
  hall.sit(name, participant, { lease, at: settledAt(counts), isBarrier: false });
  if (isNew) hall.count(name, { ...counts, seated: seated + 1, late: late - 1 });
  return { type: "barrier.released", late: true, ...publicCounts(name, counts), generation: released };
}

/** A named participant without a process belongs only to a generation in which others were waiting. */
function hasMissed({ at, lease }: Seat, { generation, hadWaiters }: Crash): boolean {
  return at < generation && (lease !== null || hadWaiters);
}

/** The participant arrives in the generation that a crash has broken, and is told so at once (BA8). */
function failLate(
  hall: Hall,
  name: string,
  participant: string,
  lease: string,
  counts: Counts & { crash: Crash },
): Outcome {
  const { generation, message } = counts.crash;
  const broken = { ...publicCounts(name, counts), generation };
  hall.sit(name, participant, { lease, at: generation, isBarrier: false });
  hall.tell(lease, { type: "barrier.broken", reason: "crash", message, ...broken });
  return { type: "barrier.waiting", ...broken };
}

function gateOf({ isInside }: Counts): Gate {
  return isInside ? "leave" : "enter";
}

// Time and looks

function endTime(hall: Hall, name: string, facts: Facts): Hall {
  const plan = hall.plan(name);
  const counts = hall.counts(name);
  if (plan === undefined || counts === undefined || counts.state !== "waiting" || counts.arrived === 0) return hall;
  if (plan.onTimeout === "fail") {
    const { arrived, expected } = counts;
    breakUp(hall, name, "timeout", `${arrived} of ${expected} arrived within ${plan.timeoutMs} ms`, facts);
  } else {
    hall.count(name, { ...counts, isForced: true });
    settle(hall, name, facts);
  }
  return hall;
}

function describe(hall: Hall, name: string, { parent }: Plan, counts: Counts): BarrierDescription {
  const seats = Array.from(hall.seats(name));
  const namesOf = (isThere: boolean): readonly string[] =>
    seats
      .filter(([, { at }]) => (at === counts.generation) === isThere)
      .slice(0, SHOWN_MAX)
      .map(([participant]) => participant);
  const { state } = counts;
  return {
    ...publicCounts(name, counts),
    state,
    gate: gateOf(counts),
    parent,
    present: namesOf(true),
    missing: namesOf(false),
  };
}
