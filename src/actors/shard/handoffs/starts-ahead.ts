/**
 * Lets the starts of tasks overtake those of a type for which the queue has no room. The outbox keeps them, and the
 * root skips them when their turn comes. Pass each delivery to `ifFull`.
 *
 * SAH1. The starts of one type keep their order.
 */
import { propertyOf } from "../../../base/mishaps.js";
import type { HandoffStart, StartsAhead } from "./handoff-port.js";

export interface OvertakerPort<Start> {
  /** Returns a page of the committed starts after this sequence number. */
  read(after: number): Promise<readonly Start[]>;
  /** Returns null if the service takes no starts ahead of their turn. */
  send(starts: readonly Start[], signal: AbortSignal): Promise<StartsAhead | null>;
}

export class Overtaker<Start extends HandoffStart> {
  readonly #port: OvertakerPort<Start>;
  /** By task type, the first start that was rejected. */
  readonly #blocked = new Map<string, Start>();
  /** Each start up to this number was sent, or has a blocked type. */
  #cursor = 0;

  constructor(port: OvertakerPort<Start>) {
    this.#port = port;
  }

  /** Returns the outcome of `sent`. If the first of its starts was rejected for lack of room, later ones overtake it first. */
  async ifFull(sent: Promise<number>, starts: readonly Start[], signal: AbortSignal): Promise<number> {
    try {
      return await sent;
    } catch (error) {
      if (propertyOf(error, "reason") === "TOO_MANY_TASKS") await this.#overtake(starts[0] as Start, signal);
      throw error;
    }
  }

  async #overtake(first: Start, signal: AbortSignal): Promise<void> {
    this.#blocked.set(typeOf(first), first);
    for (const start of this.#blocked.values()) if (start !== first) await this.#probe(start, signal);
    this.#cursor = Math.max(this.#cursor, first.sequence);
    while (!signal.aborted) {
      const page = await this.#port.read(this.#cursor);
      if (page.length === 0 || !(await this.#sendPage(page, signal))) return;
    }
  }

  /** If the type has room again, its later starts are read again. */
  async #probe(start: Start, signal: AbortSignal): Promise<void> {
    const taken = await this.#port.send([start], signal);
    signal.throwIfAborted();
    if (taken === null || taken.rejected.length > 0) return;
    this.#blocked.delete(typeOf(start));
    this.#cursor = Math.min(this.#cursor, start.sequence);
  }

  async #sendPage(page: readonly Start[], signal: AbortSignal): Promise<boolean> {
    const isFree = (start: Start): boolean => !this.#blocked.has(typeOf(start)); // SAH1
    for (let starts = page.filter(isFree); starts.length > 0;) {
      const taken = await this.#port.send(starts, signal);
      if (taken === null || signal.aborted) return false;
      for (const start of starts) if (taken.rejected.includes(start.sequence)) this.#blocked.set(typeOf(start), start);
      starts = starts.filter((start) => start.sequence > taken.through && isFree(start));
    }
    this.#cursor = (page.at(-1) as Start).sequence;
    return true;
  }
}

function typeOf({ prepared }: HandoffStart): string {
  return (prepared as { readonly type: string }).type;
}
