/** Finds the context fields with which a machine starts, and those that its actions set later. */
import type { AnyStateMachine } from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import { actionsOf } from "../../statechart/describe.js";
import { nameOfEntry, returnedLiteralIn, tokensOf } from "../statechart/constant-expressions.js";
import { ANY_FIELD, tracedValue } from "../statechart/traced-value.js";

export interface InitialFields {
  readonly names: readonly string[];
  /** Those of the names that every new actor has, whatever its input is. */
  readonly certain: readonly string[];
  /** False if a new actor may have further fields, such as those of a spread input. */
  readonly isComplete: boolean;
}

/** An `assign` of something other than an object literal, or one that a spread or a computed key follows. */
const UNNAMED_IN_ENQUEUE = /assign\((?!\{)|assign\(.*(?:\.{3}|\]:)/s;

const fieldsByMachine = new WeakMap<AnyStateMachine, InitialFields>();

export function initialFieldsOf(machine: AnyStateMachine): InitialFields {
  const fields = fieldsByMachine.get(machine) ?? findInitialFields(machine.config.context);
  fieldsByMachine.set(machine, fields);
  return fields;
}

function findInitialFields(context: unknown): InitialFields {
  if (typeof context !== "function") {
    const names = Object.keys(context ?? {});
    return { names, certain: names, isComplete: true };
  }
  const written = returnedLiteralIn(String(context))?.entries.map(nameOfEntry) ?? [null];
  const certain = written.filter((name) => name !== null);
  if (certain.length === written.length) return { names: certain, certain, isComplete: true };
  const returned = keysOfResult(context as (args: unknown) => unknown);
  return { names: returned.filter((name) => name !== ANY_FIELD), certain, isComplete: !returned.includes(ANY_FIELD) };
}

function keysOfResult(context: (args: unknown) => unknown): readonly string[] {
  try {
    return Object.keys(context(tracedValue()) ?? {});
  } catch {
    return [ANY_FIELD];
  }
}

/** Whether an `assign` of the machine names the field. Such a field is optional, although no new actor has it. */
export function isAssigned(machine: AnyStateMachine, field: string): boolean {
  return actionsOf(machine).some((action) => {
    // `collect` is the function of `enqueueActions`.
    const assignment = propertyOf(action, "assignment") ?? propertyOf(action, "collect");
    if (typeof assignment !== "function") return Object.hasOwn(assignment ?? {}, field);
    return tokensOf(String(assignment)).some((token, place, tokens) => token === field && tokens[place - 1] !== ".");
  });
}

/** Whether an `assign` of the machine may set fields that it does not name, such as those of an event's patch. */
export function assignsUnnamedFields(machine: AnyStateMachine): boolean {
  return actionsOf(machine).some((action) => {
    const assignment = propertyOf(action, "assignment");
    if (typeof assignment === "function") return !namesAllFields(String(assignment));
    const collect = propertyOf(action, "collect");
    return typeof collect === "function" && UNNAMED_IN_ENQUEUE.test(tokensOf(String(collect)).join(""));
  });
}

function namesAllFields(source: string): boolean {
  const entries = returnedLiteralIn(source)?.entries;
  return entries?.every((entry) => nameOfEntry(entry) !== null || entry.join("") === "...context") ?? false;
}
