/**
 * The last ignored event of each of a few types, without payloads. A ping each second pushes every other step out of the
 * recent ones within two minutes, and with them the event that an operator is looking for.
 */
import type { Step } from "./recent-steps.js";

const TYPES_MAX = 5;

export class IgnoredSteps {
  /** Oldest first. */
  #steps: readonly Step[] = [];

  get latest(): Step | undefined {
    return this.#steps.at(-1);
  }

  add(step: Step): void {
    const { type } = step.event;
    const others = this.#steps.filter(({ event }) => event.type !== type).slice(1 - TYPES_MAX);
    this.#steps = others.concat({ ...step, event: { type }, view: { ...step.view, context: undefined } });
  }

  /** The steps with a lower number, oldest first. */
  before(number: number): Step[] {
    return this.#steps.filter((step) => step.number < number);
  }
}
