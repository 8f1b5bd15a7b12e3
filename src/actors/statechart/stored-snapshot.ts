/** The stored form of a durable actor's machine and its children. `migrate` receives and returns this form. */
import type { EventObject, StateValue } from "xstate";

/** The tag of the stored form. A release that stores anything else uses another tag. */
export const SNAPSHOT_FORMAT = "xstate5/1";

/** The snapshot of a machine, as XState persists it, with its pending timers. */
export interface StoredSnapshot<Context = Record<string, unknown>> {
  readonly status: "active" | "done" | "error" | "stopped";
  readonly value: StateValue;
  readonly context: Context;
  readonly output?: unknown;
  /** For the id of each history state, the ids of the states that it remembers. */
  readonly historyValue?: Readonly<Record<string, readonly { readonly id: string }[]>>;
  /** Invoked and spawned children, by id. */
  readonly children?: Readonly<Record<string, StoredChild>>;
  readonly timers?: readonly StoredTimer[];
  /** The `after` events and `invoke` ids of the active states that are no longer pending. */
  readonly settled?: readonly string[];
  /** True once a finished child was removed from `children`. An event to an unknown child is then ignored. */
  readonly hasPruned?: boolean;
}

/** An invoked or spawned child. */
export interface StoredChild {
  /** The child's name in the machine's `actors`. */
  readonly src: string;
  /** A `StoredSnapshot` for a machine. For a promise, callback or observable: `{ status, input }`. */
  readonly snapshot: object;
  readonly systemId?: string;
  readonly syncSnapshot?: boolean;
  /** Orders the children that have finished. The earliest ones are removed first. */
  readonly endOrder?: number;
}

/** A pending `after` transition or delayed event. */
export type StoredTimer = StoredAfter | StoredDelayedEvent;

interface TimerBase {
  /** Milliseconds since 1970. */
  readonly dueAtMs: number;
  /** Orders timers with the same deadline. Leave it out of a timer that a migration adds. */
  readonly serial?: number;
}

/** A pending `after` transition. */
export interface StoredAfter extends TimerBase {
  /** The id of the state that declares it, such as `order.unpaid`. */
  readonly state: string;
  /** Its key in `after`: `"3000"`, or the name of a delay. */
  readonly after: string;
}

/** A pending `raise` or `sendTo` with a delay. */
export interface StoredDelayedEvent extends TimerBase {
  readonly state?: undefined;
  readonly event: EventObject;
  /** The id by which `cancel` finds it. */
  readonly id?: string | undefined;
  /** The ids of the children that lead from the top machine to the receiver. */
  readonly target: readonly string[];
}

/** A stored snapshot with any context. */
export type Stored = StoredSnapshot<unknown>;
