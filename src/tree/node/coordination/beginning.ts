/**
 * How a node begins: its machine's first snapshot, and what comes of the first request to coordinate. Nodes that
 * have seen nothing else since also end alike.
 *
 * Fast because: thousands of leaves that are made alike begin alike, so that the machine, which never acts and knows no time,
 * is asked once for all of them (decision 31).
 */
import { type ActorLogic, type AnyActorScope, initialTransition, type SnapshotFrom, transition } from "xstate";
import {
  type CoordinationEffect,
  type CoordinationEvent,
  type CoordinationInput,
  coordinationMachine,
} from "../../../../machines/node/coordination.js";

export type Snapshot = SnapshotFrom<typeof coordinationMachine>;

/** What is to be done; XState's own type lacks the first two. */
export type Action =
  | { readonly type: "xstate.emit"; readonly params: { readonly event: CoordinationEffect } }
  | { readonly type: "xstate.cancel"; readonly params: { readonly sendId: string } }
  | {
      readonly type: "xstate.raise";
      readonly params: { readonly event: CoordinationEvent; readonly id: string; readonly delay: number };
    };

export interface Step {
  readonly snapshot: Snapshot;
  readonly actions: readonly Action[];
}

export type BeginningOptions = Omit<CoordinationInput, "hasUplink">;

type Request = Extract<CoordinationEvent, { type: "coordination.requested" }>;

/** By the options, which nodes that are made alike share. */
const beginnings = new WeakMap<BeginningOptions, Beginning>();

export class Beginning {
  readonly input: CoordinationInput;
  readonly snapshot: Snapshot;
  #latest: (Step & { readonly request: Request }) | null = null;
  /** What comes of a shutdown in the state that the latest request led to. */
  #shutdown: (Step & { readonly from: Snapshot }) | null = null;

  private constructor(input: CoordinationInput) {
    this.input = input;
    [this.snapshot] = initialTransition(coordinationMachine, input);
  }

  static of(options: BeginningOptions, hasUplink: boolean): Beginning {
    const known = beginnings.get(options);
    if (known?.input.hasUplink === hasUplink) return known;
    const { thresholds, initTimeoutMs, recoveryTimeoutMs, cleanupTimeoutMs } = options;
    const made = new Beginning({ thresholds, initTimeoutMs, recoveryTimeoutMs, cleanupTimeoutMs, hasUplink });
    beginnings.set(options, made);
    return made;
  }

  /** What comes of an event in the node's present state. */
  step(present: Snapshot, event: CoordinationEvent): Step {
    if (event.type === "shutdown.requested" && present === this.#latest?.snapshot) {
      if (this.#shutdown?.from !== present) this.#shutdown = { ...stepOf(present, event), from: present };
      return this.#shutdown;
    }
    if (present !== this.snapshot || event.type !== "coordination.requested") return stepOf(present, event);
    if (this.#latest === null || !isAlike(this.#latest.request, event))
      this.#latest = { ...stepOf(present, event), request: event };
    return this.#latest;
  }
}

/** `transition` first creates an actor of the logic, and the machine's own initial step would double the cost. */
function stepOf(present: Snapshot, event: CoordinationEvent): Step {
  const resumed: ActorLogic<Snapshot, CoordinationEvent> = {
    getInitialSnapshot: () => present,
    getPersistedSnapshot: (snapshot) => snapshot,
    transition: (snapshot, next, scope) => coordinationMachine.transition(snapshot, next, scope as AnyActorScope),
  };
  const [snapshot, actions] = transition(resumed, present, event);
  return { snapshot, actions: actions as readonly object[] as readonly Action[] };
}

function isAlike(one: Request, other: Request): boolean {
  return one.counts === other.counts && one.budgetMs === other.budgetMs;
}
