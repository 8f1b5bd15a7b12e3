/**
 * Puts the steps of all processes on the reader's clock. Without it, a process whose clock is ahead would have all its
 * steps shown after their effects.
 *
 * An _offset_ is how far another clock is ahead. An answer was stamped between the question and its arrival, which bounds
 * the offset from both sides. Machines whose ranges overlap count as having one clock, so their times stay comparable.
 */

export interface OffsetRange {
  readonly minMs: number;
  readonly maxMs: number;
}

/** How to read the times of one machine. */
export interface ClockEstimate {
  /** The same object for all machines whose clocks agree. */
  readonly clock: object;
  readonly offsetMs: number;
  /** How wrong `offsetMs` may be. */
  readonly errorMs: number;
}

const CLOCKS_MAX = 100;
export const NO_OFFSET: OffsetRange = { minMs: 0, maxMs: 0 };

/** The range for a time in whole milliseconds that was stamped between two times of the reader. */
export function offsetRange(stampMs: number, earliestMs: number, latestMs: number): OffsetRange {
  return { minMs: stampMs - latestMs - 1, maxMs: stampMs - earliestMs + 1 };
}

/** Narrows what is known by a new measurement. If the two disagree, the clock has been set, and the new one counts. */
export function narrowed(known: OffsetRange | null, measured: OffsetRange): OffsetRange {
  if (known === null || !overlap(known, measured)) return measured;
  return { minMs: Math.max(known.minMs, measured.minMs), maxMs: Math.min(known.maxMs, measured.maxMs) };
}

export class Clocks {
  /** The first is the reader's own. */
  readonly #clocks: { range: OffsetRange }[] = [{ range: NO_OFFSET }];

  /** Estimates the clocks of one round together, so that machines with one clock get one offset. */
  estimate(ranges: readonly OffsetRange[]): ClockEstimate[] {
    const clocks = new Map<OffsetRange, { readonly range: OffsetRange }>();
    for (let rest = ranges; rest.length > 0; rest = rest.filter((range) => !clocks.has(range))) {
      const group = largestGroup(rest);
      const clock = this.#match(group.reduce(narrowed));
      for (const range of group) clocks.set(range, clock);
    }
    return ranges.map((range) => {
      const clock = clocks.get(range) ?? { range };
      const offsetMs = Math.round((clock.range.minMs + clock.range.maxMs) / 2);
      const errorMs = Math.max(offsetMs - range.minMs, range.maxMs - offsetMs);
      return { clock, offsetMs, errorMs };
    });
  }

  #match(range: OffsetRange): { readonly range: OffsetRange } {
    const known = this.#clocks.find((clock) => overlap(clock.range, range));
    if (known !== undefined) {
      known.range = narrowed(known.range, range);
      return known;
    }
    const clock = { range };
    this.#clocks.push(clock);
    if (this.#clocks.length > CLOCKS_MAX) this.#clocks.splice(1, 1);
    return clock;
  }
}

/** The most ranges that share a value. A slow answer fits several clocks, and most likely has the commonest. */
function largestGroup(ranges: readonly OffsetRange[]): readonly OffsetRange[] {
  const groups = ranges.map((own) =>
    ranges.filter((other) => other === own || (other.minMs <= own.minMs && own.minMs <= other.maxMs)),
  );
  return groups.reduce((largest, group) => (group.length > largest.length ? group : largest));
}

function overlap(one: OffsetRange, other: OffsetRange): boolean {
  return one.minMs <= other.maxMs && other.minMs <= one.maxMs;
}
