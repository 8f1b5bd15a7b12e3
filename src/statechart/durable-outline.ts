/**
 * The stored form of a live tree, and what it waits for. Many events change only the context, so the outline of one
 * step is used again for as long as it describes the tree.
 */
import type { AnyMachineSnapshot, AnyStateMachine, StateValue } from "xstate";
import type { Member } from "./durable-logic.js";
import { type InvocationEntry, type Pending, pendingOf, persistMachine, type TimerEntry } from "./durable-persist.js";
import type { LiveTimer } from "./durable-timers.js";
import { activePaths } from "./fit.js";
import type { StoredSnapshot } from "./stored-snapshot.js";

export class Outline implements Pending {
  /** The paths of the active states, each after its parent. */
  readonly states: readonly string[];
  readonly timers: readonly TimerEntry[];
  readonly invocations: readonly InvocationEntry[];
  readonly #stored: { -readonly [Field in keyof StoredSnapshot]: StoredSnapshot<unknown>[Field] };
  readonly #liveTimers: readonly LiveTimer[];
  readonly #liveChildren: unknown;
  readonly #liveHistory: unknown;

  /** @throws StepFailure for a child that could not be restored */
  constructor(root: Member, liveTimers: readonly LiveTimer[]) {
    const { value, children, historyValue } = root.ref.getSnapshot() as AnyMachineSnapshot;
    this.#stored = persistMachine(root, liveTimers);
    this.#liveTimers = liveTimers;
    this.#liveChildren = children;
    this.#liveHistory = historyValue;
    this.states = activePaths(root.logic as AnyStateMachine, value);
    ({ timers: this.timers, invocations: this.invocations } = pendingOf(this.#stored));
  }

  /** Whether only the context has changed. A child changes in place, so a machine with children never qualifies. */
  describes({ status, value, children, historyValue }: AnyMachineSnapshot, liveTimers: readonly LiveTimer[]): boolean {
    const stored = this.#stored;
    return (
      status === "active" &&
      stored.children === undefined &&
      children === this.#liveChildren &&
      historyValue === this.#liveHistory &&
      liveTimers === this.#liveTimers &&
      isSameValue(value, stored.value)
    );
  }

  /** Returns the stored form with this context. The next call changes the result. */
  with(context: unknown): StoredSnapshot<unknown> {
    this.#stored.context = context;
    return this.#stored;
  }
}

/** For two values of one machine: under the same state they have the same number of keys. */
function isSameValue(one: StateValue | undefined, other: StateValue | undefined): boolean {
  if (typeof one !== "object" || typeof other !== "object") return one === other;
  for (const key in one) if (!isSameValue(one[key], other[key])) return false;
  return true;
}
