/**
 * Puts the steps of several machines into one order, for the sequence diagram and the inspector. Their times alone would show
 * effects before their causes: clocks are corrected only roughly, and an event can pass several machines within a millisecond.
 *
 * ORD1. Each machine's own order is kept.
 * ORD2. A step waits until all machines have been read after it happened, because its cause may come with a later reading.
 * ORD3. Steps go by time. Where times cannot decide, the sender's step goes before the receiver's.
 * ORD4. A step whose cause is known exactly follows that cause, whatever the times say.
 */

export interface Timed {
  /** By the reader's clock. */
  readonly atMs: number;
  /** How wrong `atMs` may be. */
  readonly errorMs: number;
  /** The same object for times that were taken by clocks that agree. */
  readonly clock: object;
  /** The machine whose step has caused this one. */
  readonly cause: string | null;
  /** The place of that step among all steps of its machine, from 0, if it is known. */
  readonly causePlace?: number;
}

/** The steps of one machine. */
interface Lane<Step> {
  readonly waiting: Step[];
  taken: number;
  /** The place in the sequence and the time of the step that was taken last. */
  lastPlace: number;
  lastAtMs: number;
}

/** A step of the sender within this time before an event can be its cause. */
const DELIVERY_MS = 250;

/** Orders histories that are complete, by the names of their machines. */
export function inOrder<Step extends Timed>(histories: Iterable<readonly [string, readonly Step[]]>): Step[] {
  const timeline = new Timeline<Step>();
  for (const [machine, steps] of histories) timeline.add(machine, steps);
  return timeline.take(Infinity);
}

/** Orders steps that are read round by round: `add` those of each machine, and then `take`. */
export class Timeline<Step extends Timed> {
  readonly #lanes = new Map<string, Lane<Step>>();
  #count = 0;

  add(machine: string, steps: readonly Step[]): void {
    const lane = this.#lanes.get(machine) ?? { waiting: [], taken: 0, lastPlace: 0, lastAtMs: -Infinity };
    this.#lanes.set(machine, lane);
    for (const step of steps) lane.waiting.push(step);
  }

  /** Forgets the machine and returns true, unless it still has steps that wait. */
  remove(machine: string): boolean {
    if (this.#lanes.get(machine)?.waiting[0] !== undefined) return false;
    this.#lanes.delete(machine);
    return true;
  }

  /** Takes the steps that happened before `readAtMs`, at which the reading of all machines began, and their causes. */
  take(readAtMs: number): Step[] {
    const taken: Step[] = [];
    const busy = [...this.#lanes.values()].filter(({ waiting }) => waiting.length > 0);
    for (let first = earliest(busy, readAtMs); first !== null; first = earliest(busy, readAtMs)) {
      const lane = this.#firstCause(first);
      const step = lane.waiting.shift() as Step;
      lane.taken += 1;
      lane.lastPlace = ++this.#count;
      lane.lastAtMs = Math.max(lane.lastAtMs, step.atMs);
      taken.push(step);
    }
    return taken;
  }

  /** ORD3. If machines wait for each other in a ring, it is the turn of the one whose sender has stepped last. */
  #firstCause(start: Lane<Step>): Lane<Step> {
    const chain = [start];
    for (let lane = this.#awaitedBy(start); lane !== null; lane = this.#awaitedBy(lane)) {
      if (chain.includes(lane)) {
        const turnOf = (each: Lane<Step>): number => this.#awaitedBy(each)?.lastPlace ?? 0;
        return chain.slice(chain.indexOf(lane)).reduce((best, each) => (turnOf(each) > turnOf(best) ? each : best));
      }
      chain.push(lane);
    }
    return chain.at(-1) as Lane<Step>;
  }

  /** The sender's lane, if its next step may be the cause of this lane's next step, or precedes that cause. */
  #awaitedBy(lane: Lane<Step>): Lane<Step> | null {
    const effect = lane.waiting[0] as Step;
    const sender = effect.cause === null ? undefined : this.#lanes.get(effect.cause);
    const next = sender?.waiting[0];
    if (sender === undefined || sender === lane || next === undefined) return null;
    if (effect.causePlace !== undefined) return sender.taken <= effect.causePlace ? sender : null;
    const areTimesTrusted = next.clock === effect.clock && effect.atMs - sender.lastAtMs <= DELIVERY_MS;
    const slackMs = areTimesTrusted ? 0 : effect.errorMs + next.errorMs;
    return next.atMs <= effect.atMs + slackMs ? sender : null;
  }
}

/** The lane with the earliest step that need not wait any longer (ORD2). */
function earliest<Step extends Timed>(lanes: readonly Lane<Step>[], readAtMs: number): Lane<Step> | null {
  let found: Lane<Step> | null = null;
  let foundAtMs = Infinity;
  for (const lane of lanes) {
    const [next] = lane.waiting;
    if (next === undefined || next.atMs + next.errorMs >= readAtMs || next.atMs >= foundAtMs) continue;
    found = lane;
    foundAtMs = next.atMs;
  }
  return found;
}
