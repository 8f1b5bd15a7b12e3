/** Finds today's version of an invoked or spawned machine that a crash report names. */
import type { AnyStateMachine } from "xstate";
import { logicOf } from "../../actors/statechart/fit.js";
import { propertyOf } from "../../base/mishaps.js";
import type { InnerCrash } from "../../statechart/crash/crash-report.js";
import { allLogicOf } from "../../statechart/child-logic.js";
import { isMachine } from "../../statechart/describe.js";

/** A machine that was spawned by value has no source, and is found only if one listed machine has its id. */
export function innerMachineOf(
  outermost: AnyStateMachine,
  { sources, machine: id }: InnerCrash,
): AnyStateMachine | null {
  let found: AnyStateMachine | null = outermost;
  for (const source of sources) found &&= machineIn(logicOf(found, source));
  if (found?.id === id) return found;
  if (!sources.includes("")) return null;
  const named = [...allLogicOf(outermost)]
    .slice(1)
    .map(machineIn)
    .filter((each) => each?.id === id);
  return named.length === 1 ? (named[0] ?? null) : null;
}

/** Also for `{ ...machine }`. */
function machineIn(logic: unknown): AnyStateMachine | null {
  const machine = propertyOf(propertyOf(logic, "root"), "machine");
  return isMachine(machine) ? machine : null;
}
