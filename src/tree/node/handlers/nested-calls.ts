/**
 * A _nested_ call follows from a call whose handler holds one of the same node's slots, and probably awaits it. If such
 * handlers held all slots, their nested calls could never start.
 */
import { isRepeatedRejection } from "../core/overload.js";
import type { Call } from "../../calls/call.js";
import type { Origin } from "../../protocol/messages.js";
import type { NodeCore } from "../core/core.js";

interface AcceptedCall {
  readonly id: string;
  readonly call: Call;
  readonly state: string;
}

/**
 * Returns the nearest of the running calls that this one follows from. The calls of one fan-out have the same number of
 * hops, so none of them follows from another.
 */
export function outerCallOf<Entry extends AcceptedCall>(
  { origin }: Call,
  accepted: Iterable<Entry>,
  runningCount: number,
): Entry | undefined {
  if (origin === null || origin.hops === 0) return undefined;
  let outer: Entry | undefined;
  let unseenCount = runningCount;
  for (const entry of accepted) {
    if (entry.state !== "running") continue;
    const isRelated = (entry.call.origin?.correlationId ?? entry.id) === origin.correlationId;
    if (isRelated && hopsOf(entry) < origin.hops && hopsOf(entry) >= hopsOf(outer)) outer = entry;
    unseenCount -= 1;
    if (unseenCount === 0) break;
  }
  return outer;
}

/** Counts the waiting calls of each fan-out, so that finding a call's sibling needs no pass over the queue. */
export class WaitingFanOuts {
  readonly #counts = new Map<string, number>();

  constructor(waiting: Iterable<{ readonly call: Call }>) {
    for (const { call } of waiting) this.count(call, 1);
  }

  count({ origin }: Call, change: 1 | -1): void {
    if (origin === null || origin.hops === 0) return;
    const fanOut = fanOutOf(origin);
    const count = (this.#counts.get(fanOut) ?? 0) + change;
    if (count === 0) this.#counts.delete(fanOut);
    else this.#counts.set(fanOut, count);
  }

  hasSibling({ origin }: Call): boolean {
    return origin !== null && this.#counts.has(fanOutOf(origin));
  }
}

function fanOutOf({ hops, correlationId }: Origin): string {
  return `${hops} ${correlationId}`;
}

/** Call it when a nested call has timed out in the queue of a node whose `concurrency` the user has set. */
export function warnOfNestedCall(core: NodeCore, name: string): void {
  if (isRepeatedRejection(core, "nested call")) return;
  const { path, options } = core;
  core.log.warn(
    { event: "node.nestedCallStarved", path, name },
    `a call of ${name} got no slot of ${path} in time, while the handler that led to it held one of the ${options.concurrency}; call the function directly, make that call urgent, or leave out concurrency`,
  );
}

function hopsOf(entry: AcceptedCall | undefined): number {
  return entry?.call.origin?.hops ?? 0;
}
