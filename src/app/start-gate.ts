/**
 * Holds back task handlers and step executors until `startApp` has returned. They usually refer to the variable `app`,
 * and stored work would otherwise call them before it is assigned.
 */
import { ownSlotsOf, withOwnSlots } from "../tasks/own-slots.js";

export type Handlers<Argument> = Readonly<Record<string, (argument: Argument) => unknown>>;

export class StartGate {
  #resolve: () => void = () => {};
  /** Null once the gate is open. */
  #opening: Promise<void> | null = new Promise((resolve) => void (this.#resolve = resolve));

  hold<Argument>(handlers: Handlers<Argument>): Handlers<Argument> {
    const held = Object.entries(handlers).map(([type, run]) => {
      const call = (argument: Argument): unknown => this.#opening?.then(() => run(argument)) ?? run(argument);
      return [type, withOwnSlots(call, ownSlotsOf(run))] as const;
    });
    return Object.fromEntries(held);
  }

  open(): void {
    this.#opening = null;
    this.#resolve();
  }
}
