/**
 * Finds the waiting calls of one link that the peer's own handlers probably wait for. In a burst, those handlers and the
 * calls behind them hold all credit, so such a call would get none until the whole burst has timed out.
 *
 * A _chain_ is the calls with one correlation id. A call is _nested_ if the peer has a call of its chain with fewer hops.
 * The peer gives it a slot of its own, so it can be sent without credit.
 *
 * CCH1. The peer has no more calls of one depth than the chain has there with fewer hops, unless credit covers them. So a
 *      wide fan-out still waits, and the deepest call of a chain can always be sent.
 * CCH2. The calls of one chain and depth are sent in order.
 * CCH3. A call is sent without credit only once. If the peer has no place for it, it still counts for CCH1.
 */
import { LinkedSet } from "../../base/linked-map.js";
import type { CallEntry, OutgoingCall } from "./call-entry.js";

/** The calls of a chain that have the same number of hops. */
interface Depth {
  readonly sent: Set<CallEntry>;
  readonly waiting: LinkedSet<CallEntry>;
}

/** By hops. No depth is empty. */
type Chain = Map<number, Depth>;

/** The other calls of one call's chain. */
export interface ChainCount {
  /** Those that the peer has, and that have fewer hops. */
  readonly outer: number;
  /** Those with as many hops, sent or waiting. */
  readonly alike: number;
}

/** Give it only calls for the peer's own handlers. */
export class CallChains {
  readonly #chains = new Map<string, Chain>();
  /** The call by which each entry was filed. An entry gets another when the first of several callers gives up. */
  readonly #filed = new Map<CallEntry, OutgoingCall>();
  /** The chains that may have a nested call to send. */
  readonly #changed = new LinkedSet<Chain>();
  /** The calls that were sent without credit, until they end or the peer rejects them. */
  readonly #withoutCredit = new Set<CallEntry>();
  readonly #rejected = new Set<CallEntry>();
  #waitingCount = 0;
  /** The calls that have ended since one had to wait, or was counted. */
  #endedSinceNeeded = 0;

  constructor(sent: Iterable<CallEntry>) {
    for (const entry of sent) this.sent(entry);
  }

  /**
   * Whether it can be discarded. Making it again reads every call in flight, so it is kept until as many calls have ended
   * without it being needed. That spreads the cost over those calls.
   */
  get isIdle(): boolean {
    const isNeeded = this.#waitingCount + this.#withoutCredit.size + this.#rejected.size > 0;
    return !isNeeded && this.#endedSinceNeeded >= this.#filed.size;
  }

  /** Whether the peer may yet reject a call that was sent without credit. */
  get mayBeRejected(): boolean {
    return this.#withoutCredit.size > 0;
  }

  count(call: OutgoingCall): ChainCount {
    this.#endedSinceNeeded = 0;
    const chain = this.#chains.get(chainIdOf(call));
    if (chain === undefined) return { outer: 0, alike: 0 };
    const depth = chain.get(hopsOf(call));
    const alike = depth === undefined ? 0 : depth.sent.size + depth.waiting.size;
    return { outer: outerCount(chain, hopsOf(call)), alike };
  }

  waits(entry: CallEntry): void {
    if (this.#rejected.has(entry)) return; // CCH3
    this.ended(entry);
    // A call that was sent in an earlier session may have begun, so a rejection would prove nothing.
    if (entry.state !== "queued" || hopsOf(entry.call) === 0) return;
    this.#file(entry).waiting.add(entry);
    this.#waitingCount++;
    this.#endedSinceNeeded = 0;
  }

  sent(entry: CallEntry): void {
    const { sent, waiting } = this.#file(entry);
    if (waiting.delete(entry)) this.#waitingCount--;
    sent.add(entry);
  }

  /** Notes that the peer had no place for a call. Returns whether it was sent without credit, and so is to wait for some. */
  rejected(entry: CallEntry): boolean {
    if (!this.#withoutCredit.delete(entry)) return false;
    this.#rejected.add(entry);
    return true;
  }

  /** The call has left the table, in whatever way. */
  ended(entry: CallEntry): void {
    const call = this.#filed.get(entry);
    if (call === undefined) return;
    this.#filed.delete(entry);
    this.#endedSinceNeeded++;
    this.#withoutCredit.delete(entry);
    this.#rejected.delete(entry);
    const chain = this.#chains.get(chainIdOf(call)) as Chain;
    const depth = chain.get(hopsOf(call)) as Depth;
    if (depth.waiting.delete(entry)) this.#waitingCount--;
    depth.sent.delete(entry);
    if (depth.sent.size + depth.waiting.size === 0) chain.delete(hopsOf(call));
    if (chain.size > 0) return this.#changed.add(chain);
    this.#chains.delete(chainIdOf(call));
    this.#changed.delete(chain);
  }

  /** Returns the next call to send without credit. The table must send it at once. */
  takeNested(): CallEntry | undefined {
    for (let chain = this.#changed.first; chain !== undefined; chain = this.#changed.first) {
      const entry = firstNested(chain);
      if (entry !== undefined) {
        this.#withoutCredit.add(entry);
        return entry;
      }
      this.#changed.delete(chain);
    }
    return undefined;
  }

  /** Returns the depth to which the call is about to be added. */
  #file(entry: CallEntry): Depth {
    const call = this.#filed.get(entry) ?? entry.call;
    this.#filed.set(entry, call);
    const chain = this.#chains.get(chainIdOf(call)) ?? new Map<number, Depth>();
    const depth = chain.get(hopsOf(call)) ?? { sent: new Set(), waiting: new LinkedSet() };
    this.#chains.set(chainIdOf(call), chain);
    chain.set(hopsOf(call), depth);
    this.#changed.add(chain);
    return depth;
  }
}

export function hopsOf({ content }: OutgoingCall): number {
  return content.origin?.hops ?? 0;
}

function chainIdOf({ id, content }: OutgoingCall): string {
  return content.origin?.correlationId ?? id;
}

function firstNested(chain: Chain): CallEntry | undefined {
  for (const [hops, { sent, waiting }] of chain) {
    if (waiting.size > 0 && sent.size < outerCount(chain, hops)) return waiting.first; // CCH1, CCH2
  }
  return undefined;
}

function outerCount(chain: Chain, hops: number): number {
  let count = 0;
  for (const [outerHops, { sent }] of chain) if (outerHops < hops) count += sent.size;
  return count;
}
