/**
 * Gives a stored actor the context fields that its machine has gained. Without them, `context.reminders < 3` is false for
 * every actor from before the deploy.
 *
 * Only a _constant_ field is filled: one with which every new actor starts alike. Any other value depends on an input or
 * a time that is gone. A field counts as new if the context lacks it, so a cleared field is stored as `undefined`.
 */
import type { AnyMachineSnapshot, AnyStateMachine } from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import { copyLiteral } from "../../statechart/guards/copy-literal.js";
import { isMachine } from "../../statechart/describe.js";
import { constantExpressionsIn } from "./constant-expressions.js";
import { declarationsOf } from "./declarations.js";
import { isActive } from "./invoke-options.js";
import { childLogic, type ListedActors } from "./listed-actors.js";
import type { Stored, StoredChild } from "./stored-snapshot.js";

interface ConstantField {
  readonly name: string;
  /** Returns undefined if the value cannot be found. */
  initialValue(): unknown;
}

const fieldsByMachine = new WeakMap<AnyStateMachine, readonly ConstantField[]>();

/**
 * Returns the snapshot with the new fields of its machine and of the running child machines, or the same object if there
 * are none.
 *
 * @param original Returns the snapshot from before `migrate`. A field that `migrate` has removed is not new.
 */
export function withNewFields(
  machine: AnyStateMachine,
  stored: Stored,
  shared: ListedActors,
  original: () => Stored | undefined,
): Stored {
  const added = newFieldsOf(machine, stored, original);
  const children = Object.entries(stored.children ?? {}).flatMap(([id, child]): [string, StoredChild][] => {
    const logic = childLogic(machine, child.src, shared);
    if (!isMachine(logic) || !isActive(child)) return [];
    const before = (): Stored | undefined => original()?.children?.[id]?.snapshot as Stored | undefined;
    const snapshot = withNewFields(logic, child.snapshot as Stored, shared, before);
    return snapshot === child.snapshot ? [] : [[id, { ...child, snapshot }]];
  });
  if (added.length + children.length === 0) return stored;
  return {
    ...stored,
    ...(added.length > 0 && { context: { ...(stored.context as object), ...Object.fromEntries(added) } }),
    ...(children.length > 0 && { children: { ...stored.children, ...Object.fromEntries(children) } }),
  };
}

/** Sets the constant fields that a live context lacks to `undefined`, so that the next load does not take them for new. */
export function keepClearedFields(snapshot: AnyMachineSnapshot): void {
  const context: unknown = snapshot.context;
  // A child that has failed to start has no machine.
  if (snapshot.status !== "active" || !isObject(context)) return;
  for (const { name } of constantFieldsOf(snapshot.machine)) {
    if (!(name in context)) Reflect.set(context, name, undefined);
  }
}

function newFieldsOf(
  machine: AnyStateMachine,
  { context }: Stored,
  original: () => Stored | undefined,
): (readonly [string, unknown])[] {
  if (!isObject(context)) return [];
  const missing = constantFieldsOf(machine).filter(({ name }) => !(name in context));
  if (missing.length === 0) return [];
  const before = original()?.context;
  return missing.flatMap((field) => {
    const value = isObject(before) && field.name in before ? undefined : field.initialValue();
    return value === undefined ? [] : [[field.name, copyLiteral(value)] as const];
  });
}

function constantFieldsOf(machine: AnyStateMachine): readonly ConstantField[] {
  let fields = fieldsByMachine.get(machine);
  if (fields === undefined) fieldsByMachine.set(machine, (fields = findConstantFields(machine)));
  return fields;
}

function findConstantFields(machine: AnyStateMachine): readonly ConstantField[] {
  const context: unknown = machine.config.context;
  if (typeof context !== "function") {
    return Object.entries(context ?? {}).map(([name, value]): ConstantField => ({ name, initialValue: () => value }));
  }
  return Array.from(constantExpressionsIn(String(context)), ([name, source]) => ({
    name,
    initialValue: () => valueOf(machine, name, source),
  }));
}

/** Most values are JSON. They need no call of the user's function, which may throw on a placeholder. */
function valueOf(machine: AnyStateMachine, name: string, source: string): unknown {
  try {
    return JSON.parse(source);
  } catch {
    return propertyOf(declarationsOf(machine).initialContext, name);
  }
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}
