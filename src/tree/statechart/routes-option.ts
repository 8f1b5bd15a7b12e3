/** Checks the option `routes` of all three kinds of machines, and warns of a machine with routable states that lacks it. */
import type { AnyStateMachine, AnyTransitionDefinition } from "xstate";
import { InvalidOptionError } from "../../base/errors.js";
import type { Logger } from "../../base/logging/logger.js";
import { propertyOf } from "../../base/mishaps.js";
import { list } from "../../base/option-checks.js";
import { ROUTE_EVENT } from "../protocol/machine-events.js";
import { allLogicOf } from "./child-logic.js";
import { isMachine } from "./describe.js";
import { closedRoutesProblem, type Routes } from "./own-routes.js";

interface RoutableState {
  readonly id: string;
  readonly isGuardIgnored: boolean;
}

/** The node that runs a machine. */
interface WarningPort {
  readonly log: Pick<Logger, "warn">;
  readonly options: { readonly transport: object };
}

const WARNINGS_MAX = 100;
const IGNORED_GUARD =
  "this XState ignores the named guard of a route: install 5.31.1 or later, or write the guard as a function";

/** The definitions that were warned of, by transport. They are named, because a factory makes a machine for each child. */
const warned = new WeakMap<object, Set<string>>();

/** Accepts the states of child machines too, to which a machine can forward the event. @throws InvalidOptionError */
export function resolveRoutes(option: string, machine: AnyStateMachine, routes: Routes): Routes {
  if (routes === undefined) return undefined;
  const states = [...allLogicOf(machine)].filter(isMachine).flatMap(routableStatesOf);
  for (const id of list(option, routes)) {
    const named = states.filter((state) => state.id === id);
    if (named.length === 0) throw new InvalidOptionError(option, id, ruleFor(states));
    if (named.some(({ isGuardIgnored }) => isGuardIgnored))
      throw new InvalidOptionError(option, id, "states whose guards are checked", `but ${IGNORED_GUARD}`);
  }
  return Object.freeze([...routes]);
}

function ruleFor(states: readonly RoutableState[]): string {
  if (states.length === 0) return "empty, because no state has both `id` and `route`, or XState is older than 5.28";
  return `the ids, without "#", of states that have \`route\` (${idsOf(states)})`;
}

/** Call it when a machine without the option begins to take callers' events. `option` says where the user sets it. */
export function warnOfUnlistedRoutes({ log, options }: WarningPort, machine: AnyStateMachine, option: string): void {
  if (!machine.root.transitions.has(ROUTE_EVENT)) return;
  const states = routableStatesOf(machine);
  if (states.length === 0 || !isFirstWarning(options.transport, `${machine.id} ${idsOf(states)}`)) return;
  const verb = closedRoutesProblem(machine) === null ? "can" : "cannot";
  const fact = `callers ${verb} route the machine ${machine.id} to ${idsOf(states)}, and another build of its code may change that`;
  const remedy = `list the states that they may reach in ${option}, or give [] for none`;
  const caveat = states.some(({ isGuardIgnored }) => isGuardIgnored) ? `; also, ${IGNORED_GUARD}` : "";
  log.warn({ event: "machine.routesUnlisted", machine: machine.id }, `${fact}; ${remedy}${caveat}`);
}

function isFirstWarning(transport: object, definition: string): boolean {
  const definitions = warned.get(transport) ?? new Set<string>();
  if (definitions.has(definition) || definitions.size >= WARNINGS_MAX) return false;
  definitions.add(definition);
  warned.set(transport, definitions);
  return true;
}

function idsOf(states: readonly RoutableState[]): string {
  return states.map(({ id }) => id).join(", ");
}

/** XState turns each state's `route` into a transition of the root. */
function routableStatesOf({ root }: AnyStateMachine): RoutableState[] {
  return (root.transitions.get(ROUTE_EVENT) ?? []).flatMap((transition: AnyTransitionDefinition) => {
    const state = transition.target?.[0];
    const route = propertyOf(state?.config, "route");
    if (state === undefined || !route) return [];
    return [{ id: state.id, isGuardIgnored: isIgnored(propertyOf(route, "guard"), transition) }];
  });
}

/** XState 5.28 to 5.31.0 skips a guard that is a name or an object. Later versions combine it with `and`. */
function isIgnored(written: unknown, { guard }: AnyTransitionDefinition): boolean {
  const isNamed = Boolean(written) && typeof written !== "function";
  return isNamed && !("guards" in Object(guard));
}
