/**
 * Rejects machines of an XState that this package cannot run. A machine does not say which XState made it, so its class
 * is tested for what the runtime needs: it must hand each action to the actor's `actionExecutor` instead of running it.
 */
import type { AnyActorScope, AnyStateMachine, AnyStateNode } from "xstate";
import { InvalidOptionError } from "../../base/errors.js";
import { propertyOf } from "../../base/mishaps.js";
import { isMachine } from "./describe.js";

/** The range of the `xstate` dependency in package.json. */
const RANGE = "^5.19.0";
const RULE = `a machine of XState 5.19 or a later 5.x (xstate@${RANGE})`;

type MachineClass = new (config: object) => AnyStateMachine;

const verdicts = new WeakMap<object, boolean>();

/** Checks the machine, and the child machines that it names or invokes. @throws InvalidOptionError */
export function assertSupportedMachine(option: string, machine: unknown): asserts machine is AnyStateMachine {
  if (!isMachine(machine)) throw new InvalidOptionError(option, machine, RULE, mistakeIn(machine));
  const names = new Map([[machine, "it"]]);
  for (const [each, name] of names) {
    if (!isSupported(each)) throw new InvalidOptionError(option, machine, RULE, `but another XState made ${name}`);
    for (const [source, logic] of childLogicOf(each)) {
      if (isMachine(logic) && !names.has(logic)) names.set(logic, `its child machine ${source}`);
    }
  }
}

/** Names what users often give in place of a machine; undefined for anything else. */
function mistakeIn(given: unknown): string | undefined {
  const hasMethod = (name: string): boolean => typeof propertyOf(given, name) === "function";
  if (hasMethod("getSnapshot")) return "got an actor; pass the machine itself, without createActor()";
  if (hasMethod("createMachine")) return "got the result of setup(); call its createMachine()";
  if (hasMethod("getInitialSnapshot"))
    return "got other actor logic, as from fromCallback or fromPromise; wrap it in createMachine({ invoke: { src } })";
  const isConfig = propertyOf(given, "states") !== undefined && !hasMethod("transition");
  return isConfig ? "got a machine's configuration; pass it to createMachine()" : undefined;
}

function childLogicOf({ implementations, root }: AnyStateMachine): [string, unknown][] {
  return [...Object.entries(implementations.actors), ...invokedLogicOf(root)];
}

function invokedLogicOf(node: AnyStateNode): [string, unknown][] {
  const own = [node.config.invoke]
    .flat()
    .map((invoke): [string, unknown] => [`in ${node.id}`, propertyOf(invoke, "src")]);
  return [...own, ...Object.values<AnyStateNode>(node.states).flatMap(invokedLogicOf)];
}

function isSupported(machine: AnyStateMachine): boolean {
  if (typeof propertyOf(machine.implementations, "actors") !== "object") return false;
  const base = baseClassOf(machine.root.machine);
  if (!verdicts.has(base)) verdicts.set(base, handsOverActions(base));
  return verdicts.get(base) === true;
}

/** Finds XState's own class, since a user's subclass may take other arguments. */
function baseClassOf(instance: object): MachineClass {
  const prototype = Object.getPrototypeOf(instance) as object;
  return Object.hasOwn(prototype, "getStateNodeById") || Object.getPrototypeOf(prototype) === null
    ? (prototype.constructor as MachineClass)
    : baseClassOf(prototype);
}

function handsOverActions(Machine: MachineClass): boolean {
  const types: string[] = [];
  const scope = {
    self: {},
    system: { _sendInspectionEvent: () => {} },
    defer: () => {},
    actionExecutor: ({ type }: { readonly type: string }) => types.push(type),
  };
  try {
    new Machine({ entry: "probe" }).getInitialSnapshot(scope as unknown as AnyActorScope, undefined);
  } catch {
    return false;
  }
  return types.includes("probe");
}
