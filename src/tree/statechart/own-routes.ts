/**
 * Keeps callers from the routes of a machine that routes itself. Callers of 0.10.0 could not send `xstate.route`, so such
 * a machine may check a PIN before it raises the event, and have no guard on the route.
 *
 * A machine _routes itself_ if the event is written in its definition or in that of a child actor: as an object, or in the
 * source of a function. An event that only an outer helper or constant makes cannot be found.
 */
import { types } from "node:util";
import type { AnyStateMachine, EventObject } from "xstate";
import { isPlainPrototype } from "../../base/realms.js";
import { ROUTE_EVENT } from "../protocol/machine-events.js";

/** Matches `type: "xstate.route"`, but not a comparison with that type. */
const ROUTE_IN_SOURCE = /\btype["']?\s*:\s*["'`]xstate\.route["'`]/;

const verdicts = new WeakMap<AnyStateMachine, boolean>();

/** Returns why callers may not send this event to this machine, or null if they may. */
export function routeProblem(machine: AnyStateMachine, { type }: EventObject): string | null {
  if (type !== ROUTE_EVENT || !routesItself(machine)) return null;
  return `the machine sends itself "${ROUTE_EVENT}", so that event is reserved for it; send an event for which it raises the route`;
}

/** Searches each machine once. */
export function routesItself(machine: AnyStateMachine): boolean {
  const verdict = verdicts.get(machine) ?? containsRoute(machine);
  verdicts.set(machine, verdict);
  return verdict;
}

function containsRoute(machine: AnyStateMachine): boolean {
  const found = new Set<unknown>([machine]);
  for (const value of found) {
    if (typeof value === "function" && ROUTE_IN_SOURCE.test(Function.prototype.toString.call(value))) return true;
    const fields = fieldsOf(value);
    if (fields.get("type") === ROUTE_EVENT) return true;
    for (const field of fields.values()) found.add(field);
  }
  return false;
}

/** Calls no getter. XState's own actions are functions with fields. Of a machine, only the definition is read. */
function fieldsOf(value: unknown): ReadonlyMap<string, unknown> {
  if (Object(value) !== value || types.isProxy(value) || ArrayBuffer.isView(value)) return new Map();
  const descriptors = Object.entries(Object.getOwnPropertyDescriptors(value));
  const fields = descriptors.map(([name, descriptor]): [string, unknown] => [name, descriptor.value]);
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (typeof value === "function" || Array.isArray(value) || isPlainPrototype(prototype)) return new Map(fields);
  const definition = fields.filter(([name]) => name === "config" || name === "implementations");
  return new Map(definition.length === 2 ? definition : []);
}
