/**
 * XState has no hook around a step or an action. So each actor of a system gets _guarded_ logic in place of the user's,
 * which passes them to the system's one _owner_. All systems share it, because a replica may run tens of thousands.
 */
import type {
  AnyActor,
  AnyActorLogic,
  AnyActorRef,
  AnyActorScope,
  AnyEventObject,
  ExecutableActionObject,
  Snapshot,
} from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import type { Clock } from "../../base/time/clock.js";
import { isManual } from "../../base/time/manual-clock.js";
import { isPromiseLogic } from "../abort.js";
import { isMachine } from "../describe.js";
import { withInvocationGuards } from "./guarded-invocation.js";
import { startAsWork } from "../promise-work.js";
import { withCaughtRejections } from "./reducers.js";
import { OWNER } from "./system-owner.js";

export type AnySnapshot = Snapshot<unknown>;

export interface SystemOwner {
  firstStep(logic: AnyActorLogic, input: unknown, scope: AnyActorScope): AnySnapshot;
  step(logic: AnyActorLogic, before: AnySnapshot, event: AnyEventObject, scope: AnyActorScope): AnySnapshot;
  /** Returns the action that XState is to execute in place of this one. */
  guardAction(actor: AnyActorRef, action: ExecutableActionObject): ExecutableActionObject;
}

const guardedLogics = new WeakMap<AnyActorLogic, AnyActorLogic>();

/** Call it before the actor's first step. On a test's manual clock, the time stands still while a promise works. */
export function guardLogicOf(actor: AnyActor, clock: Clock): void {
  const own = actor.logic as AnyActorLogic;
  const guarded = guardedLogics.get(own) ?? guard(withInvocationGuards(withCaughtRejections(own)));
  guardedLogics.set(own, guarded);
  const holdsDate = isManual(clock) && isPromiseLogic(own);
  actor.logic = holdsDate ? overridden(guarded, { start: startAsWork(clock, actor, guarded) }) : guarded;
}

/** Also for `{ ...machine }`. */
export function hasActions(logic: unknown): boolean {
  return isMachine(propertyOf(propertyOf(logic, "root"), "machine"));
}

function guard(logic: AnyActorLogic): AnyActorLogic {
  const scopeOf = hasActions(logic) ? withGuardedActions : (scope: AnyActorScope): AnyActorScope => scope;
  return overridden(logic, {
    getInitialSnapshot: (scope, input) => ownerOf(scope).firstStep(logic, input, scopeOf(scope)),
    transition: (before: AnySnapshot, event: AnyEventObject, scope) =>
      ownerOf(scope).step(logic, before, event, scopeOf(scope)),
  });
}

function withGuardedActions(scope: AnyActorScope): AnyActorScope {
  return { ...scope, actionExecutor: (action) => scope.actionExecutor(ownerOf(scope).guardAction(scope.self, action)) };
}

function ownerOf({ system }: AnyActorScope): SystemOwner {
  return Reflect.get(system, OWNER) as SystemOwner;
}

/** The logic may be frozen, or an instance of a class with private fields. */
function overridden(logic: AnyActorLogic, overrides: Partial<AnyActorLogic>): AnyActorLogic {
  const start = logic.start?.bind(logic);
  const own = { start, getPersistedSnapshot: logic.getPersistedSnapshot?.bind(logic), ...overrides };
  return Object.setPrototypeOf(own, logic) as AnyActorLogic;
}
