/**
 * Knows which absent children a node expects soon because of a deploy. Without that, their calls and events would fail in the
 * gap between two processes. There are two such gaps: a child has left in order, or this node is itself a _successor_, to
 * which the children of its predecessor have yet to come.
 *
 * A stop for good looks like a deploy, so the callers of such a node get their error only after `SUCCESSOR_WAIT_MS`.
 */
import { rememberLatest } from "../../../base/remember-latest.js";
import type { NodeCore } from "../core/core.js";

/** A successor starts within five seconds of its predecessor's end, and then has to join. */
export const SUCCESSOR_WAIT_MS = 8_000;
/** For how long after its own start a node waits for children that it does not know. */
export const REJOIN_MS = 3_000;

export class Vacancies {
  /** The node has taken over from another process, as far as it knows. */
  isSuccessor = false;
  readonly #core: NodeCore;
  /** By id, oldest first. */
  readonly #leftAtMs = new Map<string, number>();

  constructor(core: NodeCore) {
    this.#core = core;
  }

  /** A child has left in order, without having finished or been told to. */
  noteLeft(id: string): void {
    const { options } = this.#core;
    const nowMs = this.#core.now();
    const oldestMs = nowMs - Math.max(SUCCESSOR_WAIT_MS, options.commandTimeoutMs);
    for (const [former, atMs] of this.#leftAtMs) {
      if (atMs > oldestMs) break;
      this.#leftAtMs.delete(former);
    }
    rememberLatest(this.#leftAtMs, id, nowMs, options.childrenMax);
  }

  noteFilled(id: string): void {
    this.#leftAtMs.delete(id);
  }

  /** Returns -Infinity unless the id's latest process has left in order. */
  leftAtMs(id: string): number {
    return this.#leftAtMs.get(id) ?? -Infinity;
  }
}
