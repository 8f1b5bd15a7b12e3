/** Users' machines in the terms of Stately's inspector: each is an actor with a definition made from its chart. */
import type { StateValue } from "xstate";
import type { MachineChart } from "../../../tree/statechart/describe.js";
import { inspectorDefinition } from "../../../actors/statechart/definition.js";
import type { Actors, InspectionEvent } from "./actors.js";

export interface UserSnapshot {
  readonly status: string;
  readonly value: StateValue;
  readonly context: unknown;
  readonly error?: string;
}

/** What was read of one machine in one round. */
export interface UserMachineNews {
  /** Its name in the inspector. It contains a slash, which no path of a node does. */
  readonly id: string;
  /** The node below which it is shown. */
  readonly parent: string;
  /** Null if it is as before. */
  readonly chart: MachineChart | null;
  readonly snapshot: UserSnapshot;
  /** The events since the last round, oldest first. */
  readonly steps: readonly { readonly atMs: number; readonly event: object; readonly snapshot: UserSnapshot }[];
}

interface Shown {
  readonly parent: string;
  readonly definition: string;
  readonly snapshot: UserSnapshot;
}

export class UserMachines {
  readonly #head: Actors["head"];
  readonly #shown = new Map<string, Shown>();

  constructor(head: Actors["head"]) {
    this.#head = head;
  }

  has(id: string): boolean {
    return this.#shown.has(id);
  }

  /** Introduces the machine if it is new or its chart has changed, then reports its steps. */
  show({ id, parent, chart, snapshot, steps }: UserMachineNews): readonly InspectionEvent[] {
    const before = this.#shown.get(id);
    const definition = chart === null ? before?.definition : JSON.stringify(inspectorDefinition(chart));
    if (definition === undefined) return [];
    const shown = { parent, definition, snapshot };
    this.#shown.set(id, shown);
    const told = steps.flatMap((step) => [
      { ...this.#head("@xstate.event", id, step.atMs), event: step.event },
      { ...this.#head("@xstate.snapshot", id, step.atMs), event: step.event, snapshot: step.snapshot },
    ]);
    const isCurrent = JSON.stringify((steps.at(-1) ?? before)?.snapshot) === JSON.stringify(snapshot);
    return [
      ...(before?.definition === definition ? [] : [this.#actor(id, shown)]),
      ...told,
      ...(isCurrent ? [] : [this.#snapshot(id, snapshot)]),
    ];
  }

  /** Stops and forgets all machines but these. */
  keepOnly(ids: ReadonlySet<string>): readonly InspectionEvent[] {
    const gone = [...this.#shown].filter(([id]) => !ids.has(id));
    for (const [id] of gone) this.#shown.delete(id);
    const running = gone.filter(([, { snapshot }]) => snapshot.status === "active");
    return running.map(([id, { snapshot }]) => this.#snapshot(id, { ...snapshot, status: "stopped" }));
  }

  /** For a browser that comes late: all machines, what they have lately done, and how they are now. */
  replay(history: readonly InspectionEvent[]): readonly InspectionEvent[] {
    return [
      ...Array.from(this.#shown, ([id, shown]) => this.#actor(id, shown)),
      ...history.filter(({ type, sessionId }) => type !== "@xstate.actor" && this.#shown.has(sessionId)),
      ...Array.from(this.#shown, ([id, { snapshot }]) => this.#snapshot(id, snapshot)),
    ];
  }

  #actor(id: string, { parent, definition, snapshot }: Shown): InspectionEvent {
    return { ...this.#head("@xstate.actor", id), name: id, parentId: parent, definition, snapshot };
  }

  #snapshot(id: string, snapshot: UserSnapshot): InspectionEvent {
    return { ...this.#head("@xstate.snapshot", id), event: { type: "machine.observed" }, snapshot };
  }
}
