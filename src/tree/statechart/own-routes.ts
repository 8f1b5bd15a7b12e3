/**
 * Keeps callers from the routes of a machine that may route itself. Callers of 0.10.0 could not send `xstate.route`, so
 * such a machine may check a PIN before it raises the event, and have no guard on the route.
 *
 * A machine _names_ the event if the type is written in its definition or in that of a child actor: as a value, or in the
 * source of a function. What a function takes from its closure cannot be found.
 */
import { types } from "node:util";
import type { AnyStateMachine, EventObject } from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import { isPlainPrototype } from "../../base/realms.js";
import { ROUTE_EVENT } from "../protocol/machine-events.js";

const verdicts = new WeakMap<AnyStateMachine, boolean>();

/** Returns why callers may not send this event to this machine, or null if they may. */
export function routeProblem(machine: AnyStateMachine, { type }: EventObject): string | null {
  if (type !== ROUTE_EVENT) return null;
  if (!verdicts.has(machine)) verdicts.set(machine, namesRoute(machine));
  if (verdicts.get(machine) === false) return null;
  return `the machine's own code names "${ROUTE_EVENT}", so that event is reserved for it; let it raise the route for another event`;
}

function namesRoute(machine: AnyStateMachine): boolean {
  const found = new Set<unknown>([machine]);
  for (const value of found) {
    if (value === ROUTE_EVENT) return true;
    if (typeof value === "function" && Function.prototype.toString.call(value).includes(ROUTE_EVENT)) return true;
    for (const part of partsOf(value)) found.add(part);
  }
  return false;
}

/** XState's own actions are functions with fields. Of class instances, only machines are read. */
function partsOf(value: unknown): readonly unknown[] {
  if (Object(value) !== value || types.isProxy(value)) return [];
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (typeof value === "function" || Array.isArray(value) || isPlainPrototype(prototype))
    return Object.values(Object.getOwnPropertyDescriptors(value)).map((field): unknown => field.value);
  return propertyOf(value, "implementations") === undefined ? [] : definitionOf(value);
}

/** Leaves out a constant context, which can be large. Copies the tables, because bundlers turn exports into getters. */
function definitionOf(machine: unknown): readonly unknown[] {
  const { context, ...config } = { ...(propertyOf(machine, "config") as { readonly context?: unknown }) };
  const tables = Object.values({ ...(propertyOf(machine, "implementations") as Record<string, object>) });
  return [config, typeof context === "function" ? context : null, ...tables.map((table) => ({ ...table }))];
}
