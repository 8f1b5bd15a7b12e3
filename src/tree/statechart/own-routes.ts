/**
 * Keeps callers from the routes of a machine that may route itself. Callers of 0.10.0 could not send `xstate.route`, so
 * such a machine may check a PIN before it raises the event, and have no guard on the route.
 *
 * A machine _names_ the event if the type is written in its definition or in that of a child actor: as a value, or in the
 * source of a function. What a function takes from its closure cannot be found, and a compiler can move code there. So
 * the option `routes` decides alone where it is given.
 */
import { types } from "node:util";
import type { AnyStateMachine, EventObject } from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import { isPlainPrototype } from "../../base/realms.js";
import { ROUTE_EVENT } from "../protocol/machine-events.js";

const verdicts = new WeakMap<AnyStateMachine, boolean>();

/** The ids of the states to which callers may route. Undefined without the option `routes`. */
export type Routes = readonly string[] | undefined;

/** Returns why callers may not send this event to this machine, or null if they may. */
export function routeProblem(machine: AnyStateMachine, event: EventObject, routes?: Routes): string | null {
  if (event.type !== ROUTE_EVENT) return null;
  const problem = closedRoutesProblem(machine, routes);
  if (problem !== null || routes === undefined) return problem;
  const to = propertyOf(event, "to");
  if (routes.some((id) => to === `#${id}`)) return null;
  const allowed = routes.map((id) => `"#${id}"`).join(", ");
  return `the machine's option routes does not list the state in the event's \`to\`; it allows ${allowed}`;
}

/** Returns why callers may send this machine no route at all, or null if they may send some. */
export function closedRoutesProblem(machine: AnyStateMachine, routes?: Routes): string | null {
  if (routes !== undefined) return routes.length === 0 ? "the machine's option routes lists no state" : null;
  if (!verdicts.has(machine)) verdicts.set(machine, namesRoute(machine));
  if (verdicts.get(machine) === false) return null;
  return `the machine's own code names "${ROUTE_EVENT}", so that event is reserved for it; let it raise the route for another event, or list the open states in the option routes`;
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
