/**
 * Makes one sequence of the steps of many machines. They are read one machine at a time, so a round may bring an effect
 * whose cause comes only with the next round.
 *
 * TML1. Each machine's own order is kept.
 * TML2. A step waits until all machines have been read after it happened.
 * TML3. Steps go by time. Where times cannot decide, the sender's step goes before the receiver's.
 */

export interface Timed {
  /** By the inspector's clock. */
  readonly atMs: number;
  readonly errorMs: number;
  /** The same object for times that were taken by clocks that agree. */
  readonly clock: object;
  /** The machine whose step has caused this one. */
  readonly cause: string | null;
}

interface Lane<Item> {
  readonly items: Item[];
  /** The place in the sequence and the time of the item that has left last. */
  lastPlace: number;
  lastAtMs: number;
}

/** A step of the sender within this time before an event can be its cause. */
const DELIVERY_MS = 250;

export class Timeline<Item extends Timed> {
  readonly #lanes = new Map<string, Lane<Item>>();
  #count = 0;

  add(machine: string, items: readonly Item[]): void {
    const lane = this.#lanes.get(machine) ?? { items: [], lastPlace: 0, lastAtMs: -Infinity };
    this.#lanes.set(machine, lane);
    for (const item of items) lane.items.push(item);
  }

  /** Forgets the machine and returns true, unless it still has steps that wait. */
  remove(machine: string): boolean {
    if (this.#lanes.get(machine)?.items[0] !== undefined) return false;
    this.#lanes.delete(machine);
    return true;
  }

  /** Takes the steps that happened before `readAtMs`, at which the reading of all machines began, and their causes. */
  take(readAtMs: number): Item[] {
    const taken: Item[] = [];
    const busy = [...this.#lanes.values()].filter(({ items }) => items.length > 0);
    for (let first = earliest(busy, readAtMs); first !== null; first = earliest(busy, readAtMs)) {
      const lane = this.#firstCause(first);
      const item = lane.items.shift() as Item;
      lane.lastPlace = ++this.#count;
      lane.lastAtMs = Math.max(lane.lastAtMs, item.atMs);
      taken.push(item);
    }
    return taken;
  }

  /** TML3. If machines wait for each other in a ring, it is the turn of the one whose sender has stepped last. */
  #firstCause(start: Lane<Item>): Lane<Item> {
    const chain = [start];
    for (let lane = this.#awaitedBy(start); lane !== null; lane = this.#awaitedBy(lane)) {
      if (chain.includes(lane)) {
        const turnOf = (each: Lane<Item>): number => this.#awaitedBy(each)?.lastPlace ?? 0;
        return chain.slice(chain.indexOf(lane)).reduce((best, each) => (turnOf(each) > turnOf(best) ? each : best));
      }
      chain.push(lane);
    }
    return chain.at(-1) as Lane<Item>;
  }

  /** The sender's lane, if its next step may be the cause of this lane's next step. */
  #awaitedBy(lane: Lane<Item>): Lane<Item> | null {
    const effect = lane.items[0] as Item;
    const sender = effect.cause === null ? undefined : this.#lanes.get(effect.cause);
    const next = sender?.items[0];
    if (sender === undefined || sender === lane || next === undefined) return null;
    const areTimesTrusted = next.clock === effect.clock && effect.atMs - sender.lastAtMs <= DELIVERY_MS;
    const slackMs = areTimesTrusted ? 0 : effect.errorMs + next.errorMs;
    return next.atMs <= effect.atMs + slackMs ? sender : null;
  }
}

/** The lane with the earliest step that need not wait any longer (TML2). */
function earliest<Item extends Timed>(lanes: readonly Lane<Item>[], readAtMs: number): Lane<Item> | null {
  let found: Lane<Item> | null = null;
  let foundAtMs = Infinity;
  for (const lane of lanes) {
    const [next] = lane.items;
    if (next === undefined || next.atMs + next.errorMs >= readAtMs || next.atMs >= foundAtMs) continue;
    found = lane;
    foundAtMs = next.atMs;
  }
  return found;
}
