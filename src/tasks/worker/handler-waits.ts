/**
 * Finds out which handler of a node awaits which task, by the stack trace of each wait. A trace is slow, so it is taken
 * only on request. It shows no handler if other code waits, or if a callback or a second waiter hides the handler.
 */
import { functionsAwaiting } from "../../base/async/async-stack.js";
import type { Follower } from "../creator/task-follower.js";

export interface Waiter {
  /** How many tasks the handler is known to await. */
  waits: number;
}

/** How many waits one call traces at most, of the new ones and of those that were traced before. */
const NEW_MAX = 1_024;
const REVIEWED_MAX = 128;

export class HandlerWaits<Handler extends Waiter> {
  /** The waits of handlers. */
  readonly owned = new Map<Follower, Handler>();
  /** The waits whose trace shows no handler. */
  readonly unowned = new Set<Follower>();
  readonly #untraced = new Set<Follower>();
  readonly #handlerNamed: (frame: string) => Handler | undefined;

  constructor(handlerNamed: (frame: string) => Handler | undefined) {
    this.#handlerNamed = handlerNamed;
  }

  get size(): number {
    return this.#untraced.size + this.owned.size + this.unowned.size;
  }

  get hasUntraced(): boolean {
    return this.#untraced.size > 0;
  }

  /** A known wait counts as new again, because it has another waiter. */
  add(wait: Follower): void {
    this.delete(wait);
    this.#untraced.add(wait);
  }

  /** Returns whether the wait was known. */
  delete(wait: Follower): boolean {
    const handler = this.owned.get(wait);
    if (handler !== undefined) handler.waits -= 1;
    return this.#untraced.delete(wait) || this.owned.delete(wait) || this.unowned.delete(wait);
  }

  /** Counts a wait as no handler's until it is reviewed. */
  disown(wait: Follower): void {
    this.#assign(wait, undefined);
  }

  async traceNew(): Promise<void> {
    await Promise.all(firstOf(this.#untraced, NEW_MAX).map((wait) => this.#trace(wait)));
  }

  /** Traces known waits again, in turns: a handler can begin to await a promise late, or leave a race. */
  async review(): Promise<void> {
    const waits = [...firstOf(this.owned.keys(), REVIEWED_MAX), ...firstOf(this.unowned, REVIEWED_MAX)];
    await Promise.all(waits.map((wait) => this.#trace(wait)));
  }

  async #trace(wait: Follower): Promise<void> {
    const frames = await functionsAwaiting(wait.resolveWaiter);
    const traced = frames.map((frame) => this.#handlerNamed(frame ?? "")).find((handler) => handler !== undefined);
    this.#assign(wait, traced);
  }

  #assign(wait: Follower, handler: Handler | undefined): void {
    if (!this.delete(wait)) return;
    if (handler === undefined) return void this.unowned.add(wait);
    handler.waits += 1;
    this.owned.set(wait, handler);
  }
}

/** Returns at most `count` items. */
function firstOf<Item>(items: Iterable<Item>, count: number): Item[] {
  const first: Item[] = [];
  for (const item of items) {
    first.push(item);
    if (first.length === count) break;
  }
  return first;
}
