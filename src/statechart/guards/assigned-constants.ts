/**
 * Keeps a reset from sharing what the start has copied. After `assign({ items: [] })` or `assign(() => initialContext)`,
 * all actors of a machine would hold the same list again, and a change in place would reach every one of them.
 *
 * A machine's _constants_ are the objects in the fields of its literal `context`, and the empty ones that an `assign`
 * names. Any other object stays the same, because a machine may compare it by identity, as it does the members of an enum.
 */
import { types } from "node:util";
import type { AnyMachineSnapshot, AnyStateMachine } from "xstate";
import { isPlainPrototype } from "../../base/realms.js";
import { ActionPatch, builtinActionsOf, type Resolve } from "./action-patches.js";
import { copyLiteral } from "./copy-literal.js";

type Fields = Record<string, unknown>;

const constantsByMachine = new WeakMap<AnyStateMachine, ReadonlySet<unknown>>();
const patch = new ActionPatch(({ type }) => type === "xstate.assign", copyingConstants);

/** From now on, each `assign` of the machine gives its actor a copy in place of a constant. */
export function copyAssignedConstants(machine: AnyStateMachine): void {
  if (constantsByMachine.has(machine)) return;
  const assigned = builtinActionsOf(machine).flatMap(({ assignment }) => objectsIn(assignment));
  const constants = new Set([...objectsIn(machine.config.context), ...assigned.filter(isBlank)]);
  constantsByMachine.set(machine, constants);
  if (constants.size > 0) patch.applyTo(machine);
}

/** No getter runs. */
function objectsIn(fields: unknown): object[] {
  if (typeof fields !== "object" || fields === null) return [];
  const values = Object.values(Object.getOwnPropertyDescriptors(fields)).map(({ value }): unknown => value);
  return values.filter((value) => typeof value === "object" && value !== null);
}

/** Whether it is empty, or a record with an empty part, such as `{ items: [], total: 0 }`. */
function isBlank(value: object): boolean {
  return isEmpty(value) || (isRecord(value) && objectsIn(value).some(isEmpty));
}

function isEmpty(value: object): boolean {
  if (Array.isArray(value)) return value.length === 0;
  if (types.isMap(value) || types.isSet(value)) return value.size === 0;
  return isRecord(value) && Reflect.ownKeys(value).length === 0;
}

function isRecord(value: object): boolean {
  return !types.isProxy(value) && isPlainPrototype(Object.getPrototypeOf(value) as object | null);
}

function copyingConstants(resolve: Resolve): Resolve {
  return (scope, before, ...rest) => {
    const resolution = resolve(scope, before, ...rest);
    replaceConstants(resolution[0], before.context as Fields);
    return resolution;
  };
}

/** Each `assign` makes a new context, so that can be changed in place. */
function replaceConstants({ machine, context }: AnyMachineSnapshot, before: Fields): void {
  const constants = constantsByMachine.get(machine);
  const fields = context as Fields;
  for (const name in fields) {
    const value = fields[name];
    if (value !== before[name] && constants?.has(value) === true) fields[name] = copyLiteral(value);
  }
}
