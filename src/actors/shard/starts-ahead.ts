/**
 * Lets the starts of tasks overtake those of a type for which the queue has no room. The outbox keeps them, and the
 * root skips them when their turn comes. Call `send` whenever the first start has been rejected for lack of room.
 *
 * SAH1. The starts of one type keep their order.
 */
import type { HandoffStart, StartsAhead } from "./handoff-port.js";

export interface OvertakerPort {
  /** Returns a page of the committed starts after this sequence number. */
  read(after: number): Promise<readonly HandoffStart[]>;
  /** Returns null if the root is too old. */
  send(starts: readonly HandoffStart[], signal: AbortSignal): Promise<StartsAhead | null>;
}

export class Overtaker {
  readonly #port: OvertakerPort;
  /** By task type, the first start that was rejected. */
  readonly #blocked = new Map<string, HandoffStart>();
  /** Each start up to this number was sent, or has a blocked type. */
  #cursor = 0;

  constructor(port: OvertakerPort) {
    this.#port = port;
  }

  async send(first: HandoffStart, signal: AbortSignal): Promise<void> {
    this.#blocked.set(typeOf(first), first);
    for (const start of this.#blocked.values()) if (start !== first) await this.#probe(start, signal);
    this.#cursor = Math.max(this.#cursor, first.sequence);
    while (!signal.aborted) {
      const page = await this.#port.read(this.#cursor);
      if (page.length === 0 || !(await this.#sendPage(page, signal))) return;
    }
  }

  /** If the type has room again, its later starts are read again. */
  async #probe(start: HandoffStart, signal: AbortSignal): Promise<void> {
    const taken = await this.#port.send([start], signal);
    signal.throwIfAborted();
    if (taken === null || taken.rejected.length > 0) return;
    this.#blocked.delete(typeOf(start));
    this.#cursor = Math.min(this.#cursor, start.sequence);
  }

  async #sendPage(page: readonly HandoffStart[], signal: AbortSignal): Promise<boolean> {
    const isFree = (start: HandoffStart): boolean => !this.#blocked.has(typeOf(start)); // SAH1
    for (let starts = page.filter(isFree); starts.length > 0;) {
      const taken = await this.#port.send(starts, signal);
      if (taken === null || signal.aborted) return false;
      for (const start of starts) if (taken.rejected.includes(start.sequence)) this.#blocked.set(typeOf(start), start);
      starts = starts.filter((start) => start.sequence > taken.through && isFree(start));
    }
    this.#cursor = (page.at(-1) as HandoffStart).sequence;
    return true;
  }
}

function typeOf({ prepared }: HandoffStart): string {
  return (prepared as { readonly type: string }).type;
}
