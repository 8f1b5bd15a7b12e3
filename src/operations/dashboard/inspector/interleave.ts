/** Makes one sequence of those of many nodes. */
import type { SequenceEvent } from "../../observe/sequence.js";

/** An event, and the node that recorded it. */
export interface Witnessed {
  readonly path: string;
  readonly event: SequenceEvent;
}

/**
 * Each node's order is kept, and no message arrives before it was sent. Clocks decide only the rest: they differ between
 * machines, and a call passes several nodes within one millisecond.
 */
export function* interleave(sequences: readonly (readonly Witnessed[])[]): Iterable<Witnessed> {
  const sendings = new Map(
    sequences
      .flat()
      .filter(isSending)
      .toReversed()
      .map((each) => [keyOf(each), each]),
  );
  const earlier = new Map(sequences.flatMap((all) => all.map((each, place) => [each, all[place - 1]] as const)));
  const begun = new Set<Witnessed | undefined>([undefined]);
  const byTime = sequences.flat().toSorted((one, other) => one.event.atMs - other.event.atMs);
  for (const next of byTime) {
    const waiting = begun.has(next) ? [] : [next];
    for (let last = waiting.at(-1); last !== undefined; last = waiting.at(-1)) {
      begun.add(last);
      const cause = [earlier.get(last), sendings.get(keyOf(last))].find((each) => !begun.has(each));
      if (cause === undefined) yield* waiting.splice(-1);
      else waiting.push(cause);
    }
  }
}

function isSending({ path, event }: Witnessed): boolean {
  return event.from === path;
}

/** The same at both ends of a link. */
function keyOf({ event: { from, to, kind, seq, callId } }: Witnessed): string {
  return [from, to, kind, seq, callId].join(" ");
}
