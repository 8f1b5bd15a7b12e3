/** Computes how an ask's actor would end, without giving it the event. Only its logic knows its receiver and its errors. */
import type { AnyActor, AnyActorLogic, AnyActorScope, AnyEventObject } from "xstate";
import { type MachineError, WrongStateError } from "../../base/errors.js";
import { type AskInput, type AskSnapshot, IS_ASK } from "../../statechart/ask-snapshot.js";

/** The event of the ask's timer. */
export function timeoutOf({ id }: AnyActor, timeoutMs: number): AnyEventObject {
  return { type: `xstate.error.actor.${id}`, timeoutMs };
}

export function inputOf(ask: AnyActor): AskInput {
  return ask.options.input as AskInput;
}

/** `event` is a reply or the timeout. @throws what the ask's target function throws */
export function snapshotAfter(ask: AnyActor, askId: string, event: AnyEventObject): AskSnapshot {
  return logicOf(ask).transition(waitingOf(ask, askId), event, scopeWithoutNode(ask)) as AskSnapshot;
}

/** The node's address as `sendToNode` takes it, or the actor's `kind/id`. @throws what the ask's target function throws */
export function receiverOfAsk(ask: AnyActor): string {
  return (snapshotAfter(ask, "", timeoutOf(ask, 0)).error as MachineError).path;
}

/** A start checks the input before it looks for the node. */
export function hasValidInput(ask: AnyActor): boolean {
  try {
    logicOf(ask).start?.(waitingOf(ask, ""), scopeWithoutNode(ask));
  } catch (error) {
    return error instanceof WrongStateError;
  }
  return true;
}

/** A node has wrapped the logic, which is in the chain of prototypes. */
function logicOf(ask: AnyActor): AnyActorLogic {
  let logic = ask.logic as AnyActorLogic;
  while (!Object.hasOwn(logic, IS_ASK)) logic = Object.getPrototypeOf(logic) as AnyActorLogic;
  return logic;
}

function waitingOf(ask: AnyActor, askId: string): AskSnapshot {
  return { status: "active", output: undefined, error: undefined, input: inputOf(ask), askId };
}

function scopeWithoutNode({ id }: AnyActor): AnyActorScope {
  return { self: { id }, system: { scheduler: { cancel: ignore } } } as unknown as AnyActorScope;
}

function ignore(): void {}
