/** Gives out the ids of the asks that one step of the model begins: the lowest ones that its first state does not mention. */
import { COUNTED_ID } from "../runs/run-asks.js";
import type { ModelState } from "./state.js";
import { textOfValue } from "./value-text.js";

export class AskIds {
  readonly #from: ModelState;
  readonly #outsideText: string;
  /** Null until the step's first ask, because reading the state takes long. */
  #used: Set<string> | null = null;

  constructor(from: ModelState, outsideText: string) {
    this.#from = from;
    this.#outsideText = outsideText;
  }

  next(): string {
    const used = (this.#used ??= this.#mentioned());
    let count = 1;
    while (used.has(String(count))) count++;
    used.add(String(count));
    return String(count);
  }

  #mentioned(): Set<string> {
    const { calls, timers } = this.#from;
    const members = Object.values(this.#from.members);
    const ofMembers = members.map(({ input, snapshot, owed, invocations, asks }): unknown => [
      [input, snapshot?.context, snapshot?.output, owed],
      invocations.map(({ actor, received }): unknown => [actor.options.input, received]),
      asks.map(({ actor }): unknown => actor.options.input),
    ]);
    const text = textOfValue([ofMembers, calls, timers.map(({ event }) => event)]) + this.#outsideText;
    const open = members.flatMap(({ asks }) => asks.map(({ askId }) => askId));
    return new Set([...open, ...Array.from(text.matchAll(COUNTED_ID), ([, id = ""]) => id)]);
  }
}
