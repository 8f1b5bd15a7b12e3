/**
 * The workload of the part `effect`, which is the same for machine children and for Effect's entities.
 *
 * A _counter_ is a child or an entity that adds up the amounts in its events, and answers an ask with its total. Each
 * counter gets a different amount, so an event that is lost, repeated or delivered to another counter fails the run.
 */
import { EventEmitter, once } from "node:events";
import type { Reading } from "../harness/bench.js";
import { heapBytes } from "../harness/heap.js";
import { cpuInBatches, cpuOfEach, heapOfEach } from "./readings.js";

const WARM_UP_COUNTERS = 500;
/** How many one-way events are sent before the sender waits for their handlers. */
const CHUNK_EVENTS = 500;
const CHUNK_TIMEOUT_MS = 60_000;

export interface Addition {
  readonly id: string;
  readonly amount: number;
}

/** The counters of one system. */
export interface Counters extends AsyncDisposable {
  /** Starts all counters at once, and resolves with the first answer of each. */
  start(): Promise<readonly number[]>;
  /** Sends one-way events. It may resolve before they are handled. */
  add(additions: readonly Addition[]): Promise<unknown>;
  /** Asks each counter for its total, one at a time. */
  totals(): Promise<readonly number[]>;
}

/** Prepares a system, without starting a counter. A counter calls `onAdded` whenever it has handled a one-way event. */
export type OpenCounters = (ids: readonly string[], onAdded: () => void) => Promise<Counters>;

/** Counts the handled events, because a one-way event tells its sender nothing. */
class Arrivals {
  readonly #events = new EventEmitter();
  #missing = 0;

  readonly note = (): void => {
    this.#missing--;
    if (this.#missing === 0) this.#events.emit("complete");
  };

  /** Resolves after `count` further calls of `note`, and rejects if they take too long. */
  async expect(count: number): Promise<void> {
    this.#missing = count;
    try {
      await once(this.#events, "complete", { signal: AbortSignal.timeout(CHUNK_TIMEOUT_MS) });
    } catch (error) {
      throw new Error(`${this.#missing} of ${count} one-way events were not handled`, { cause: error });
    }
  }
}

/** Measures `count` counters, after a smaller round for the just-in-time compiler. Rejects if an answer is wrong. */
export async function measureCounters(open: OpenCounters, count: number): Promise<readonly Reading[]> {
  const arrivals = new Arrivals();
  const warmUpIds = idsOf(Math.min(count, WARM_UP_COUNTERS));
  // These stay until the end. If their memory were freed during the next round, its heap would seem smaller.
  await using warmUp = await open(warmUpIds, arrivals.note);
  await measureRound(warmUp, warmUpIds, arrivals);
  const ids = idsOf(count);
  await using counters = await open(ids, arrivals.note);
  return await measureRound(counters, ids, arrivals);
}

function idsOf(count: number): readonly string[] {
  return Array.from({ length: count }, (_, index) => `c${index}`);
}

async function measureRound(
  counters: Counters,
  ids: readonly string[],
  arrivals: Arrivals,
): Promise<readonly Reading[]> {
  const count = ids.length;
  const additions = ids.map((id, index): Addition => ({ id, amount: index + 1 }));
  let eventsEach = 0;
  const addToEach = async (): Promise<void> => {
    for (let first = 0; first < count; first += CHUNK_EVENTS) {
      const chunk = additions.slice(first, first + CHUNK_EVENTS);
      await Promise.all([arrivals.expect(chunk.length), counters.add(chunk)]);
    }
    eventsEach++;
  };
  const emptyBytes = heapBytes();
  return [
    await cpuOfEach("start", count, async () => checkTotals(await counters.start(), additions, 0)),
    heapOfEach(count, emptyBytes),
    await cpuInBatches("one-way event", count, addToEach),
    await cpuInBatches("ask", count, async () => checkTotals(await counters.totals(), additions, eventsEach)),
    heapOfEach(count, emptyBytes, "heap after use"),
  ];
}

function checkTotals(totals: readonly number[], additions: readonly Addition[], eventsEach: number): void {
  for (const [index, { id, amount }] of additions.entries()) {
    const expected = amount * eventsEach;
    if (totals[index] !== expected) throw new Error(`counter ${id} answered ${totals[index]}, expected ${expected}`);
  }
}
