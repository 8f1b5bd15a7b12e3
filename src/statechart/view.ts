/** What callers see of a user's machine, and the functions that read a state value. Shared by nodes and durable actors. */
import type { AnyMachineSnapshot, AnyStateMachine, ContextFrom, OutputFrom, SnapshotFrom, StateValue } from "xstate";
import { isReservedType, ROUTE_EVENT, UNTYPED_EVENT } from "../tree/protocol/machine-events.js";

/** Of the `machineState` in a row of the tree view. */
export const STATE_LENGTH_MAX = 100;

/** A machine's snapshot as plain data. */
export interface MachineView<Machine extends AnyStateMachine = AnyStateMachine> {
  /** The active state, as in XState: `"idle"`, or `{ paid: "shipped" }` for a nested state. */
  readonly value: SnapshotFrom<Machine>["value"];
  readonly context: ContextFrom<Machine>;
  /** `done` after a final state, `error` after an unhandled error, `stopped` after its node has stopped it. */
  readonly status: "active" | "done" | "error" | "stopped";
  /** The tags of the active states, sorted. */
  readonly tags: readonly string[];
  /** The machine's output, once the status is `done`. */
  readonly output?: OutputFrom<Machine>;
  /** The message of the unhandled error, if the status is `error`. */
  readonly error?: string;
}

/** In older versions of XState, a machine that throws in its first step has only a status and an error. */
export type PartialSnapshot = Partial<AnyMachineSnapshot> & Pick<AnyMachineSnapshot, "status">;

export function viewOf({ value = {}, context, status, tags, output }: PartialSnapshot): MachineView {
  const view = { value, context, status, tags: tags === undefined || tags.size === 0 ? [] : [...tags].toSorted() };
  return status === "done" ? { ...view, output } : view;
}

/** A state to wait for, as `snapshot.matches` takes it: `"paid"` or `{ paid: "shipped" }`. */
export type StateOf<Machine extends AnyStateMachine> = Parameters<SnapshotFrom<Machine>["matches"]>[0];

/** Joins the keys from the root to a state with dots. A dot or backslash in a key is escaped, as in XState. */
export function statePath(keys: readonly string[]): string {
  return keys.map((key) => key.replaceAll(/[.\\]/g, "\\$&")).join(".");
}

/** Lists the paths of all active states, each after its parent: `{ paid: "shipped" }` gives `paid` and `paid.shipped`. */
export function activeStates(value: StateValue, parents: readonly string[] = []): string[] {
  if (typeof value === "string") return [statePath([...parents, value])];
  return Object.entries(value).flatMap(([key, inner]) => [
    statePath([...parents, key]),
    ...activeStates(inner ?? {}, [...parents, key]),
  ]);
}

/** Keeps those paths of active states that have no active child: `paid.shipped`, but not `paid`. */
export function innermostStates(paths: readonly string[]): string[] {
  return paths.filter((path) => !paths.some((other) => other.startsWith(`${path}.`)));
}

/** Lists the paths that must all be active for `state` to match. A string is a path already, such as `paid.shipped`. */
export function wantedStates(state: StateValue): string[] {
  return typeof state === "string" ? [state] : activeStates(state);
}

/** Whether the value is a state value: a string, or an object of state values. */
export function isStateValue(value: unknown): value is StateValue {
  if (typeof value === "string") return true;
  return (
    typeof value === "object" && value !== null && !Array.isArray(value) && Object.values(value).every(isStateValue)
  );
}

/** Whether a caller can cause a transition with this event. That of `always` is empty. */
export function isForCallers(descriptor: string): boolean {
  return descriptor !== "" && !isReservedType(descriptor);
}

/** As `isForCallers`, in the machine whose chart lists these `events`. It may keep its routes to itself. */
export function callersCanCause(descriptor: string, events: readonly string[]): boolean {
  return descriptor === ROUTE_EVENT ? events.includes(descriptor) : isForCallers(descriptor);
}

/** Returns why callers may not send this event, or null if they may. */
export function eventProblem(event: unknown): string | null {
  const type: unknown = typeof event === "object" && event !== null && "type" in event ? event.type : undefined;
  if (typeof type !== "string" || type === "" || type === UNTYPED_EVENT)
    return 'an event must be an object with a type, such as { type: "start" }';
  if (isReservedType(type))
    return 'event types that begin with "xstate." are reserved for XState, except "xstate.route"';
  return type === "*" ? 'the event type "*" is reserved for wildcard transitions' : null;
}
