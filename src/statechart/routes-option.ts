/** The option `routes` of all three kinds of machines: callers can route a machine only to the states that it lists. */
import type { AnyStateMachine, AnyTransitionDefinition, EventObject } from "xstate";
import { InvalidOptionError } from "../base/errors.js";
import { propertyOf } from "../base/mishaps.js";
import { list } from "../base/option-checks.js";
import { ROUTE_EVENT } from "../tree/protocol/machine-events.js";
import { allLogicOf } from "./child-logic.js";
import { isMachine } from "./describe.js";

/** The ids of the states to which callers may route. */
export type Routes = readonly string[];

interface RoutableState {
  readonly id: string;
  readonly isGuardIgnored: boolean;
}

const NO_ROUTES: Routes = Object.freeze([]);
const IGNORED_GUARD =
  "this XState ignores the named guard of a route: install 5.31.1 or later, or write the guard as a function";

/** Accepts the states of child machines too, to which a machine can forward the event. @throws InvalidOptionError */
export function resolveRoutes(option: string, machine: AnyStateMachine, routes: Routes | undefined): Routes {
  if (routes === undefined) return NO_ROUTES;
  const states = [...allLogicOf(machine)].filter(isMachine).flatMap(routableStatesOf);
  for (const id of list(option, routes)) {
    const named = states.filter((state) => state.id === id);
    if (named.length === 0) throw new InvalidOptionError(option, id, ruleFor(states));
    if (named.some(({ isGuardIgnored }) => isGuardIgnored))
      throw new InvalidOptionError(option, id, "states whose guards are checked", `but ${IGNORED_GUARD}`);
  }
  return Object.freeze([...routes]);
}

/** Returns why callers may not send this event to a machine with these routes, or null if they may. */
export function routeProblem(event: EventObject, routes: Routes): string | null {
  if (event.type !== ROUTE_EVENT) return null;
  const to = propertyOf(event, "to");
  if (routes.some((id) => to === `#${id}`)) return null;
  const open = routes.length === 0 ? "no state" : `only ${routes.map((id) => `"#${id}"`).join(", ")}`;
  return `callers can route this machine to ${open}; to open a state, list its id in the machine's option routes`;
}

function ruleFor(states: readonly RoutableState[]): string {
  if (states.length === 0) return "empty, because no state has both `id` and `route`, or XState is older than 5.28";
  return `the ids, without "#", of states that have \`route\` (${idsOf(states)})`;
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
