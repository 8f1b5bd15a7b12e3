/**
 * The stored form of a live tree, and what it waits for. Many events change only the context, so the outline of one
 * step is used again for as long as it describes the tree.
 */
import type { AnyMachineSnapshot, AnyStateMachine, StateValue } from "xstate";
import type { Surround } from "../../tree/protocol/payloads/payload-encoder.js";
import type { Member } from "./durable-logic.js";
import {
  type InvocationEntry,
  type Pending,
  pendingOf,
  persistMachine,
  type TimerEntry,
  withChangedDelays,
} from "./durable-persist.js";
import type { LiveTimer } from "./durable-timers.js";
import { activePaths } from "./fit.js";
import { encodeContext, encodeSnapshot, type Locate, surroundOfContext } from "./snapshot-codec.js";
import type { StoredSnapshot } from "./stored-snapshot.js";

export class Outline implements Pending {
  /** The paths of the active states, each after its parent. */
  readonly states: readonly string[];
  readonly timers: readonly TimerEntry[];
  readonly invocations: readonly InvocationEntry[];
  readonly #stored: StoredSnapshot<unknown> & { context: unknown };
  readonly #serial: number;
  readonly #liveTimers: readonly LiveTimer[];
  readonly #liveChildren: unknown;
  readonly #liveHistory: unknown;
  #uses = 0;
  #surround: Surround | null = null;

  /** @throws StepFailure for a child that could not be restored */
  constructor(root: Member, liveTimers: readonly LiveTimer[], serial: number) {
    const { value, children, historyValue } = root.ref.getSnapshot() as AnyMachineSnapshot;
    this.#stored = persistMachine(root, liveTimers);
    this.#serial = serial;
    this.#liveTimers = liveTimers;
    this.#liveChildren = children;
    this.#liveHistory = historyValue;
    this.states = activePaths(root.logic as AnyStateMachine, value);
    const { timers, invocations } = pendingOf(this.#stored);
    this.timers = withChangedDelays(timers, liveTimers);
    this.invocations = invocations;
  }

  /** Whether only the context has changed. A child changes in place, so a machine with children never qualifies. */
  describes(
    { status, value, children, historyValue }: AnyMachineSnapshot,
    liveTimers: readonly LiveTimer[],
    serial: number,
  ): boolean {
    const stored = this.#stored;
    return (
      status === "active" &&
      serial === this.#serial &&
      stored.children === undefined &&
      children === this.#liveChildren &&
      historyValue === this.#liveHistory &&
      liveTimers === this.#liveTimers &&
      isSameValue(value, stored.value)
    );
  }

  /** Encodes the stored form with this context. @throws StepFailure */
  encode(context: unknown, locate: Locate, bytesMax: number): Uint8Array {
    this.#stored.context = context;
    // Only an outline that is used again is worth the encoding of its surround.
    if (this.#uses++ === 1) this.#surround = surroundOfContext(this.#stored, this.#serial);
    const bytes = this.#surround && encodeContext(context, this.#surround, bytesMax);
    return bytes ?? encodeSnapshot(this.#stored, this.#serial, locate, bytesMax);
  }
}

/** For two values of one machine: under the same state they have the same number of keys. */
function isSameValue(one: StateValue | undefined, other: StateValue | undefined): boolean {
  if (typeof one !== "object" || typeof other !== "object") return one === other;
  for (const key in one) if (!isSameValue(one[key], other[key])) return false;
  return true;
}
