/** Isolates the actors of a _reducer_, which is the logic of `fromTransition`. */
import { types } from "node:util";
import { type AnyActorLogic, type AnyActorScope, fromTransition } from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import { copyLiteral } from "./copy-literal.js";
import { reportListenerError, whenRejected } from "./guarded-listeners.js";
import { haveSameOutline } from "../logic-outline.js";

/** Where a reducer's first state comes from. It is unknown until its second actor starts. */
const origins = new WeakMap<AnyActorLogic, "unknown" | "literal" | "function">();
/** A copy of the state that a reducer's first actor has got, which that actor may change. */
const originals = new WeakMap<object, object>();

function isReducer({ config, start, getInitialSnapshot }: AnyActorLogic): boolean {
  if (start !== undefined || typeof config !== "function") return false;
  return haveSameOutline(getInitialSnapshot, fromTransition(() => 0, 0).getInitialSnapshot);
}

/**
 * Returns a reducer's first snapshot with a state of its own, and that of other logic as it is. XState hides the first
 * state in a closure, so a literal shows only when a second actor gets the same object.
 */
export function withOwnState(first: unknown, logic: AnyActorLogic, scope: AnyActorScope): unknown {
  const context = propertyOf(first, "context");
  if (typeof context !== "object" || context === null) return first;
  const known = origins.get(logic);
  if (known === undefined) {
    origins.set(logic, isReducer(logic) ? "unknown" : "function");
    if (origins.get(logic) === "unknown") keepOriginal(context);
    return first;
  }
  if (known === "unknown")
    origins.set(logic, originals.has(context) && isLiteral(context, logic, scope) ? "literal" : "function");
  return origins.get(logic) === "literal"
    ? { ...(first as object), context: copyLiteral(originals.get(context) ?? context) }
    : first;
}

/** Two reducers may have one literal. */
function keepOriginal(state: object): void {
  if (!originals.has(state)) originals.set(state, copyLiteral(state));
}

/** A function that passes on its input can return the same object too. It throws for an input that cannot be read. */
function isLiteral(context: object, logic: AnyActorLogic, scope: AnyActorScope): boolean {
  const { proxy: unreadable, revoke } = Proxy.revocable({}, {});
  revoke();
  try {
    return propertyOf(logic.getInitialSnapshot(scope, unreadable), "context") === context;
  } catch {
    return false;
  }
}

/** Logs the rejection of a reducer that is declared `async`, whose promise XState takes for the next state. */
export function withCaughtRejections(logic: AnyActorLogic): AnyActorLogic {
  if (!types.isAsyncFunction(logic.config) || !isReducer(logic)) return logic;
  const transition: AnyActorLogic["transition"] = (before, event, scope) => {
    const after: unknown = logic.transition(before, event, scope);
    whenRejected(propertyOf(after, "context"), (error) => reportListenerError(scope.system, error));
    return after;
  };
  return Object.setPrototypeOf({ transition }, logic) as AnyActorLogic;
}
