/**
 * Runs a step alone once it has been interrupted repeatedly. If one step crashes its process, the steps that ran beside
 * it then finish, and only the culprit reaches `interruptionsMax`.
 *
 * A place is the orchestrator's own process, or a node that it calls. The task queue isolates tasks itself.
 */
import type { Step } from "../../../machines/workflows/step.js";

/** A run that this orchestrator drives. */
export interface Occupant {
  /** Whether one of its steps runs at this place, or is about to. */
  occupies(place: string): boolean;
}

export const OWN_PROCESS = "";

/** A crash interrupts innocent steps, too, and running those alone is slow. So one or two crashes change nothing. */
const SUSPECT_INTERRUPTIONS = 5;

export function placeOf({ vertex, definition }: Step): string | null {
  if (vertex.kind === "local") return OWN_PROCESS;
  return vertex.kind === "node" ? (definition.node ?? null) : null;
}

export class Isolation {
  readonly #threshold: number;
  readonly #occupants: () => Iterable<Occupant>;
  /** The step that runs alone at a place, or waits for the others there to end. */
  readonly #holders = new Map<string, { readonly occupant: Occupant; readonly stepId: string }>();

  constructor(interruptionsMax: number, occupants: () => Iterable<Occupant>) {
    this.#threshold = Math.max(1, Math.min(SUSPECT_INTERRUPTIONS, Math.ceil(interruptionsMax / 2)));
    this.#occupants = occupants;
  }

  isHeld(place: string): boolean {
    return this.#holders.has(place);
  }

  /** Whether a ready step may start now. A suspect step reserves its place until `release`. */
  admit(occupant: Occupant, step: Step): boolean {
    const isSuspect = (step.record.interruptions ?? 0) >= this.#threshold;
    const place = isSuspect || this.#holders.size > 0 ? placeOf(step) : null;
    if (place === null) return true;
    const holder = this.#holders.get(place);
    if (holder !== undefined && (holder.occupant !== occupant || holder.stepId !== step.id)) return false;
    if (!isSuspect) return true;
    this.#holders.set(place, { occupant, stepId: step.id });
    return !Array.from(this.#occupants()).some((each) => each.occupies(place));
  }

  /** Ends the reservations of the occupant's steps, except those that still run or wait for their place. */
  release(occupant: Occupant, isNeeded: (stepId: string) => boolean): void {
    for (const [place, holder] of this.#holders)
      if (holder.occupant === occupant && !isNeeded(holder.stepId)) this.#holders.delete(place);
  }
}
