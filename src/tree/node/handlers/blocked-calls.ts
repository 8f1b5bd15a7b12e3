/** The calls that one pass through a queue has left waiting for their operations' limits, by their callers. */
import type { Call } from "../../calls/call.js";
import type { NodeCore } from "../core/core.js";

export class BlockedCalls<Entry extends { readonly call: Call }> {
  readonly #core: NodeCore;
  readonly #byCaller = new Map<string, Entry[]>();

  constructor(core: NodeCore) {
    this.#core = core;
  }

  add(entry: Entry): void {
    const caller = this.#callerOf(entry);
    const earlier = this.#byCaller.get(caller);
    if (earlier === undefined) this.#byCaller.set(caller, [entry]);
    else earlier.push(entry);
  }

  /** Removes and returns the calls that have the same caller as this one, the oldest first. */
  takeBefore(entry: Entry): readonly Entry[] {
    const caller = this.#callerOf(entry);
    const earlier = this.#byCaller.get(caller) ?? [];
    this.#byCaller.delete(caller);
    return earlier;
  }

  #callerOf({ call: { origin } }: Entry): string {
    return (origin === null ? this.#core.commander : origin.caller) ?? "";
  }
}
