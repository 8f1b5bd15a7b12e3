/**
 * Rejects machines of an XState that this package cannot run. A machine does not say which XState made it, so its class
 * is tested once, together with the installed XState, for the private names that the runtime uses.
 */
import type { AnyStateMachine } from "xstate";
import { InvalidOptionError } from "../base/errors.js";
import { propertyOf } from "../base/mishaps.js";
import { childLogicOf } from "./child-logic.js";
import { isMachine } from "./describe.js";
import { catchAsyncSlips } from "./guards/async-slips.js";
import { missingPrivateName } from "./private-names.js";

/** The range of the `xstate` dependency in package.json. */
const RANGE = "^5.19.0";
/** The `xstate` of package-lock.json, with which the tests run. */
const NEWEST_TESTED = "5.33.3";
const RULE = `a machine of XState 5.19 or a later 5.x (xstate@${RANGE})`;
const REMEDY = `install a version from 5.19.0 to ${NEWEST_TESTED}`;

type MachineClass = new (config: object) => AnyStateMachine;

/** What each class of machines lacks, or null. */
const verdicts = new WeakMap<object, string | null>();

/** Checks the machine, and the child machines that it names or invokes. @throws InvalidOptionError */
export function assertSupportedMachine(option: string, machine: unknown): asserts machine is AnyStateMachine {
  if (!isMachine(machine)) throw new InvalidOptionError(option, machine, RULE, mistakeIn(machine));
  const names = new Map([[machine, "it"]]);
  for (const [each, name] of names) {
    const missing = missingFrom(each);
    if (missing !== null) {
      const problem = `but another XState made ${name}, or is installed, and lacks ${missing}; ${REMEDY}`;
      throw new InvalidOptionError(option, machine, RULE, problem);
    }
    catchAsyncSlips(each, option);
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

function missingFrom(machine: AnyStateMachine): string | null {
  if (typeof propertyOf(machine.implementations, "actors") !== "object") return "implementations.actors";
  const Machine = baseClassOf(machine.root.machine);
  const createMachine = (config: object): AnyStateMachine => new Machine(config);
  if (!verdicts.has(Machine)) verdicts.set(Machine, missingPrivateName(createMachine));
  return verdicts.get(Machine) ?? null;
}

/** Finds XState's own class, since a user's subclass may take other arguments. */
export function baseClassOf(instance: object): MachineClass {
  const prototype = Object.getPrototypeOf(instance) as object;
  return Object.hasOwn(prototype, "getStateNodeById") || Object.getPrototypeOf(prototype) === null
    ? (prototype.constructor as MachineClass)
    : baseClassOf(prototype);
}
