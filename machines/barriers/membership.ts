/** Participants that come and go. */
import type { Facts } from "../state/log-machine.js";
import { breakUp, settle } from "./gates.js";
import { type Barrier, type Counts, type Hall, settledAt } from "./hall.js";
import { refuseSeat, refuseSize } from "./refusals.js";
import type { BarrierAnswer, BarrierRefusal, BarrierRequest, BarriersOptions } from "./requests.js";

export type Of<Type extends BarrierRequest["type"]> = Extract<BarrierRequest, { readonly type: Type }>;
export type Outcome = BarrierAnswer | { readonly refusal: BarrierRefusal };

export function join(
  hall: Hall,
  { name, participant }: Of<"barrier.join">,
  lease: string,
  counts: Counts,
  { participantsMax }: Required<BarriersOptions>,
): Outcome {
  if (hall.seat(name, participant) !== undefined) return { type: "barrier.joined" };
  const { expected, seated } = counts;
  const refusal = refuseSize(hall, expected + 1, { participantsMax, barriersMax: Infinity });
  if (refusal !== null) return { refusal };
  hall.count(name, { ...counts, expected: expected + 1, seated: seated + 1 });
  hall.sit(name, participant, { lease, at: settledAt(counts), isBarrier: false });
  return { type: "barrier.joined" };
}

export function leave(
  hall: Hall,
  { name, participant }: Of<"barrier.leave">,
  { plan, counts }: Barrier,
  facts: Facts,
): Outcome {
  const { expected, seated, late } = counts;
  if (hall.seat(name, participant) !== undefined) unseat(hall, name, participant, "gone");
  else if (seated >= expected) return { refusal: refuseSeat(name, participant, plan, counts) };
  else hall.count(name, { ...counts, expected: expected - 1, late: Math.max(0, late - 1) });
  goOn(hall, name, facts);
  return { type: "barrier.left" };
}

/** One less may be what the others waited for; a barrier for nobody is none. */
function goOn(hall: Hall, name: string, facts: Facts): void {
  if (hall.counts(name)?.expected === 0) remove(hall, name, "its last participant has left", facts);
  else settle(hall, name, facts);
}

/** Its arrival counts no more. Who is not gone for good keeps the seat if it has a name; otherwise anybody may take it. */
function unseat(hall: Hall, name: string, participant: string, how: "gone" | "named" | "anybody"): void {
  const counts = hall.counts(name);
  const seat = hall.seat(name, participant);
  if (counts === undefined || seat === undefined) return;
  const isThere = seat.at === counts.generation;
  const at = isThere ? settledAt(counts) : seat.at;
  const arrived = counts.arrived - Number(isThere);
  const expected = counts.expected - Number(how === "gone");
  hall.sit(name, participant, how === "named" ? { ...seat, lease: null, at } : null);
  hall.count(name, { ...counts, arrived, expected, seated: counts.seated - Number(how !== "named") });
  if (isThere && arrived === 0) hall.wake(name, null);
}

/** Whoever waits there is told. */
export function remove(hall: Hall, name: string, why: string, facts: Facts): void {
  breakUp(hall, name, "removed", why, facts);
  const parent = hall.plan(name)?.parent ?? null;
  for (const [participant] of hall.seats(name)) hall.sit(name, participant, null);
  hall.delete("barriers", name);
  hall.delete("counts", name);
  if (parent === null || hall.seat(parent, name) === undefined) return;
  unseat(hall, parent, name, "gone");
  goOn(hall, parent, facts);
}

/** What the end of a process means is the barrier's choice. All of its participants are gone before any barrier goes on. */
export function endLease(hall: Hall, lease: string, facts: Facts): Hall {
  const lost = new Map<string, string[]>();
  for (const [name, participant] of hall.placesOf(lease)) {
    const plan = hall.plan(name);
    const isNamed = typeof plan?.participants === "object";
    unseat(hall, name, participant, plan?.onCrash === "shrink" ? "gone" : isNamed ? "named" : "anybody");
    if (!lost.has(name)) lost.set(name, []);
    lost.get(name)?.push(participant);
  }
  // A barrier that breaks takes those below it along, so their counts are read first.
  const before = new Map(Array.from(lost.keys(), (name) => [name, hall.counts(name)]));
  for (const [name, participants] of lost) {
    const counts = before.get(name);
    if (counts !== undefined && hall.plan(name)?.onCrash === "break")
      breakByCrash(hall, name, participants, counts, facts);
    goOn(hall, name, facts);
  }
  return hall;
}

/** Ends the generation even if no participant waits, and records it for those that are still to come (BA8). */
function breakByCrash(hall: Hall, name: string, crashed: readonly string[], before: Counts, facts: Facts): void {
  const { generation, arrived, released } = before;
  const message = `the process of ${crashed.at(-1)} has ended`;
  breakUp(hall, name, "crash", message, facts);
  const counts = hall.counts(name) as Counts;
  const next = counts.generation === generation ? facts.token() : counts.generation;
  hall.count(name, { ...counts, generation: next, crash: { generation, message, hadWaiters: arrived > 0 } });
  for (const participant of crashed) {
    const seat = hall.seat(name, participant);
    if (seat !== undefined && seat.at >= released) hall.sit(name, participant, { ...seat, at: generation });
  }
}
