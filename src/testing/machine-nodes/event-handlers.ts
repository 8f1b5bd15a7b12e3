/**
 * Knows which machines of a tested tree handle which events. A broadcast also reaches receivers that ignore it, and one of
 * them may handle a similar word. Such an event is no misspelling, because another machine has a transition for it.
 */
import type { AnyActor, AnyMachineSnapshot, AnyStateMachine } from "xstate";
import { describeMachine, isMachine } from "../../statechart/describe.js";
import { declaredMachinesOf } from "./declared-machines.js";
import type { RunMachines } from "./runs/run-machines.js";
import { labelOfInner } from "./sendings.js";

export class EventHandlers {
  /** The names of the machines with a transition for each type. A wildcard matches misspellings too, so it counts for none. */
  readonly #byType = new Map<string, Set<string>>();
  /** The name under which each machine was last noted. */
  readonly #noted = new WeakMap<AnyStateMachine, string>();

  /** Call it before a run's first step. */
  addDeclared({ own }: RunMachines): void {
    for (const [machine, label] of declaredMachinesOf(own.runtime.core).labels) this.#note(label, machine);
  }

  /** Call it after each step. */
  addRunning({ active }: RunMachines): void {
    for (const { path, machine } of active) {
      this.#note(path, machine.original);
      this.#noteInner(path, machine.snapshot);
    }
  }

  /** Whether a machine besides the sender handles the event. `text` is the runtime's line about an unknown event. */
  isMeantForAnother(text: string): boolean {
    for (const [type, names] of this.#byType) {
      const sender = text.slice(0, Math.max(0, text.indexOf(` sent ${type} to `)));
      if (sender !== "" && [...names].some((name) => !namesSender(name, sender))) return true;
    }
    return false;
  }

  #noteInner(path: string, snapshot: AnyMachineSnapshot | undefined): void {
    for (const child of Object.values<AnyActor | undefined>(snapshot?.children ?? {})) {
      if (child === undefined || !isMachine(child.logic)) continue;
      this.#note(labelOfInner(child, path), child.logic);
      this.#noteInner(path, child.getSnapshot() as AnyMachineSnapshot);
    }
  }

  #note(name: string, machine: AnyStateMachine): void {
    if (this.#noted.get(machine) === name) return;
    this.#noted.set(machine, name);
    for (const type of describeMachine(machine).events)
      this.#byType.set(type, (this.#byType.get(type) ?? new Set<string>()).add(name));
  }
}

/** A name may be a label with `*` for the children of a template, and a sender may be a whole kind. */
function namesSender(name: string, sender: string): boolean {
  if (sender === `the kind ${name.slice(0, name.indexOf("/"))}`) return true;
  const ids = sender.split(".");
  const labels = name.split(".");
  return labels.length === ids.length && labels.every((label, index) => label === "*" || label === ids[index]);
}
