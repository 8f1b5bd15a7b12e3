/**
 * Spreads the making of children's own documents over event-loop iterations. Hundreds of large documents would otherwise
 * add up to one stall, in which no heartbeat is sent and no call is answered.
 *
 * Documents have their own time budget. If they took turns with the handlers of `yielding.ts`, a node with slow handlers
 * would make one document for each handler.
 *
 * DQ1. Children are served in order. A queued child keeps its place when another version is published.
 * DQ2. A call or a stop does not overtake a queued document: the child's link has it sent first.
 * DQ3. Only the process's own clock queues. Under any other, the machine's speed must not change the order of events.
 */
import type { Clock } from "../../../base/time/clock.js";
import { realClock } from "../../../base/time/real-clock.js";
import type { ChildLink } from "../children/child-link.js";

/** For how long one node makes documents in one event-loop iteration. */
const BUDGET_MS = 25;

export class DocumentQueue {
  readonly #clock: Clock;
  readonly #send: (link: ChildLink) => void;
  readonly #queued = new Set<ChildLink>();
  /** The time that documents have taken in this iteration; null before the first. */
  #spentMs: number | null = null;

  /** `send` makes and sends the latest document of one child. */
  constructor(clock: Clock, send: (link: ChildLink) => void) {
    this.#clock = clock;
    this.#send = send;
  }

  get size(): number {
    return this.#queued.size;
  }

  /** Sends the child's document now if this iteration has time left, and otherwise in a later one. */
  add(link: ChildLink): void {
    if (this.#clock !== realClock) return this.#send(link); // DQ3
    if (!this.#isSpent) return this.#serve(link);
    this.#queued.add(link); // DQ1
    link.sendDueDocument = () => this.#serve(link); // DQ2
  }

  /** Sends all queued documents at once. */
  flush(): void {
    for (const link of this.#queued) this.#serve(link);
  }

  get #isSpent(): boolean {
    return (this.#spentMs ?? 0) >= BUDGET_MS;
  }

  #serve(link: ChildLink): void {
    this.#queued.delete(link);
    link.sendDueDocument = null;
    if (this.#spentMs === null) this.#clock.defer(() => this.#nextIteration());
    this.#spentMs ??= 0;
    const startedAtMs = this.#clock.now();
    this.#send(link);
    this.#spentMs += this.#clock.now() - startedAtMs;
  }

  #nextIteration(): void {
    this.#spentMs = null;
    for (const link of this.#queued) {
      if (this.#isSpent) return;
      this.#serve(link);
    }
  }
}
