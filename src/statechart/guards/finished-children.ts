/**
 * The rule by which every kind of machine forgets its finished children. XState keeps a spawned child in `children` until
 * the machine stops it, so a machine that spawns one for each job would grow for ever.
 *
 * FCH1. When a machine spawns a child, it keeps the `FINISHED_CHILDREN_KEPT` children that finished last. Only a spawn
 *       removes any, so a machine can read the results of any number of children that it has spawned together.
 * FCH2. A child is neither removed nor counted while an active state invokes it, or while the context or input of a
 *       running actor, or a delayed event, refers to it.
 * FCH3. An event for a removed child is ignored, as is one for any finished child (removed-children.ts).
 */
import { types } from "node:util";
import type { AnyActorRef, AnyMachineSnapshot, StateValue } from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import { isPlainPrototype } from "../../base/realms.js";
import { withDescendants } from "../describe.js";
import { activeStates, statePath } from "../view.js";

/** Each child that is kept adds to the time of a spawn, and of each step of a durable actor. */
export const FINISHED_CHILDREN_KEPT = 128;

export interface FinishedChild {
  readonly ref: AnyActorRef;
  /** Higher for a child that has finished later. */
  readonly endOrder: number;
}

/** Returns the children to remove, out of the parent's finished children that nothing refers to. */
export function surplusChildren<Child extends FinishedChild>(
  parent: AnyMachineSnapshot,
  unreferenced: readonly Child[],
  keptMax: number,
): Child[] {
  const invoked = invokedIdsOf(parent);
  const spawned = unreferenced.filter(({ ref }) => !invoked.has(ref.id)); // FCH2
  return spawned.toSorted((one, other) => other.endOrder - one.endOrder).slice(keptMax); // FCH1
}

/** The ids of the children that the active states invoke. */
export function invokedIdsOf({ machine, value }: AnyMachineSnapshot): ReadonlySet<string> {
  const active = new Set(["", ...activeStates(value as StateValue)]);
  const invoking = withDescendants(machine.root).filter(({ invoke }) => invoke.length > 0);
  return new Set(
    invoking.flatMap(({ path, invoke }) => (active.has(statePath(path)) ? invoke.map(({ id }) => id) : [])),
  );
}

/**
 * Returns each object that the running actors' snapshots and the delayed events hold (FCH2). It calls no getter, and
 * enters no class instance.
 */
export function objectsHeldBy(snapshots: readonly unknown[], delayedEvents: readonly unknown[]): ReadonlySet<object> {
  const fields = snapshots.flatMap((snapshot) => [propertyOf(snapshot, "context"), propertyOf(snapshot, "input")]);
  const held = new Set<object>([fields, delayedEvents]);
  for (const value of held) {
    for (const part of partsOf(value)) if (typeof part === "object" && part !== null) held.add(part);
  }
  return held;
}

export function withoutChildren(parent: AnyMachineSnapshot, removed: readonly FinishedChild[]): AnyMachineSnapshot {
  const refs = new Set<unknown>(removed.map(({ ref }) => ref));
  const children = Object.fromEntries(Object.entries(parent.children as object).filter(([, ref]) => !refs.has(ref)));
  return { ...parent, children } as AnyMachineSnapshot;
}

function partsOf(value: object): Iterable<unknown> {
  if (types.isProxy(value)) return [];
  if (Array.isArray(value)) return Object.values(value);
  if (isPlainPrototype(Object.getPrototypeOf(value) as object | null)) {
    return Object.keys(value).map((key): unknown => Object.getOwnPropertyDescriptor(value, key)?.value);
  }
  if (types.isMap(value)) return [...value.keys(), ...value.values()];
  return types.isSet(value) ? value : [];
}
