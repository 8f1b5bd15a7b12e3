/**
 * Applies the load shedder to the calls that wait at a caller for a durable or live actor. An actor's one slot is its
 * request in flight, so ask `skips` only if another call is left to take it.
 */
import { LoadShedder, type TimedCall } from "../../../tree/calls/load-shedder.js";
import type { NodeCore } from "../../../tree/node/core/core.js";
import { noteOverload } from "../../../tree/node/core/overload.js";

export const SKIP_REASON = "it is overloaded, and the call has too little time left";

const REMEDY = "spread the events over more actors and hosts, or send fewer";

export class ActorShedder {
  readonly #core: NodeCore;
  readonly #kind: string;
  readonly #shedder = new LoadShedder();
  #answeredAtMs = -Infinity;

  constructor(core: NodeCore, kind: string) {
    this.#core = core;
    this.#kind = kind;
  }

  answered(name: string, sentAtMs: number): void {
    this.#answeredAtMs = this.#core.now();
    this.#shedder.took(name, this.#answeredAtMs - sentAtMs, this.#answeredAtMs);
  }

  /** If nothing was answered while the call waited, the actor is out of reach and not overloaded. */
  timedOut(id: string, call: TimedCall): void {
    const waitedMs = this.#answeredAtMs - (call.deadlineAtMs - call.timeoutMs);
    const ranMs = this.#core.now() - this.#answeredAtMs;
    if (waitedMs > 0 && this.#shedder.timedOut(call, ranMs, this.#core.now())) this.#noteOverload(id, call);
  }

  skips(id: string, call: TimedCall): boolean {
    const isSkipped = this.#shedder.skips(call, this.#core.now());
    if (isSkipped) this.#noteOverload(id, call);
    return isSkipped;
  }

  #noteOverload(id: string, { name }: TimedCall): void {
    noteOverload(this.#core, { target: `the actor ${this.#kind} ${JSON.stringify(id)}`, name, remedy: REMEDY });
  }
}
