/**
 * The actor of one ask. It sends the question at its start, and ends with the reply or with its timer.
 *
 * It has no state but its snapshot, and its timer is an ordinary delayed event. So a durable actor takes its steps as it
 * takes those of a reducer, and stores it like any child: after a restart the ask waits on, and does not ask again.
 */
import type { AnyActorLogic, AnyActorRef, AnyActorScope, AnyEventObject, Snapshot } from "xstate";
import type { MachineError } from "../../base/errors.js";
import { type Asker, askTimedOut, errorIn, isReply, replyToFor } from "../../tree/protocol/reply.js";
import { afterEffects } from "../../statechart/guards/after-effects.js";
import { type AskInput, type AskSnapshot, IS_ASK } from "../../statechart/ask-snapshot.js";
import { STOP } from "../../statechart/guards/held-step.js";
import { surroundingsOf } from "../../statechart/host.js";
import { requireHost, stayingInTree } from "../../statechart/logic.js";
import { asReplier } from "../../statechart/replier.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import { openAsksOf, type ReplyTaker } from "../../events/open-asks.js";
import type { Endpoint } from "../../node-api/node.js";
import { runtimeOf } from "../../node-api/runtime-of.js";
import { newAskId } from "./ask-ids.js";
import { type AskTarget, checkAskInput, checkAskKey, receiverOf, sendQuestion } from "./question.js";

export function askLogic(to: AskTarget, type: string | undefined): AnyActorLogic {
  return stayingInTree({
    [IS_ASK]: true,
    getInitialSnapshot: ({ system }: AnyActorScope, input: AskInput): AskSnapshot => {
      const askId = newAskId(coreIn(system));
      return { status: "active", output: undefined, error: undefined, input, askId };
    },
    start: (snapshot: AskSnapshot, scope: AnyActorScope): void => {
      if (snapshot.status !== "active") return;
      checkAskInput(to, type, snapshot.input as AskInput);
      checkAskKey(scope.system, snapshot.input as AskInput);
      begin(to, snapshot, scope);
    },
    transition: (snapshot: AskSnapshot, event: AnyEventObject, scope: AnyActorScope): AskSnapshot => {
      const end = snapshot.status === "active" ? endAt(event, to, snapshot, scope.self) : null;
      if (end === null) return snapshot;
      release(snapshot.askId, scope, { isAbandoned: !isReply(event) });
      return { ...snapshot, ...end, input: undefined };
    },
    getPersistedSnapshot: (snapshot: Snapshot<unknown>): Snapshot<unknown> => snapshot,
    restoreSnapshot: (stored: Snapshot<unknown>, { self }: AnyActorScope): Snapshot<unknown> => {
      if (stored.status !== "active" || "askId" in stored) return stored;
      throw new Error(`in the child ${self.id}, other logic was replaced by an ask`);
    },
  });
}

/** Undefined in a replay, and outside a node. */
function coreIn(system: object): NodeCore | undefined {
  const { node } = surroundingsOf(system);
  return node && coreOf(node);
}

/** The timer has the type of the error that it causes, so that the tools show a transition of the user's machine. */
function timeoutTypeOf({ id }: AnyActorRef): string {
  return `xstate.error.actor.${id}`;
}

function begin(to: AskTarget, snapshot: AskSnapshot, { self, system }: AnyActorScope): void {
  const { core } = runtimeOf(requireHost(system, "ask") as Endpoint);
  const { askId } = snapshot;
  const input = snapshot.input as AskInput;
  const { gate, actor } = surroundingsOf(system);
  const asker: Asker = { path: gate === undefined ? core.path : "", actor };
  const { timeoutMs = core.options.commandTimeoutMs } = input;
  // What the user's function throws is the ask's error. Later it would crash the parent.
  const receiver = receiverOf(to, input);
  openAsksOf(core).expect(askId, { receiver, untilMs: core.now() + timeoutMs });
  const timeout = { type: timeoutTypeOf(self), timeoutMs };
  system.scheduler.schedule(self["_parent"] ?? self, self, timeout, timeoutMs, askId);
  if (gate === undefined) openAsksOf(core).takers.set(askId, takerOf(self, actor === undefined ? core : null));
  afterEffects(self, () => sendQuestion(system, to, input, replyToFor(askId, asker), timeoutMs));
}

/** `core` is given if the asker is that node's own machine. */
function takerOf(self: AnyActorRef, core: NodeCore | null): ReplyTaker {
  return (reply, origin) => {
    const deliver = (): void => {
      // A timer that was overdue may just have ended it.
      if ((self.getSnapshot() as AskSnapshot).status !== "active") return;
      asReplier(self.id, origin.sender, () => self.send(reply));
    };
    const type = reply.refusal === undefined ? `xstate.done.actor.${self.id}` : timeoutTypeOf(self);
    if (core?.machine) core.machine.takeReply(type, origin, deliver);
    else deliver();
  };
}

type End = { status: "done"; output: unknown } | { status: "error"; error: MachineError } | { status: "stopped" };

/** Returns null for an event that means nothing to an ask. */
function endAt(event: AnyEventObject, to: AskTarget, { askId, input }: AskSnapshot, self: AnyActorRef): End | null {
  if (event.type === STOP.type) return { status: "stopped" };
  const receiver = (): string => receiverOf(to, input as AskInput);
  if (event.type === timeoutTypeOf(self))
    return { status: "error", error: askTimedOut(receiver(), input?.event, event["timeoutMs"] as number) };
  if (!isReply(event) || !event.to.startsWith(replyToFor(askId, { path: "" }))) return null;
  const error = event.refusal === undefined ? null : errorIn(event, receiver());
  return error === null ? { status: "done", output: event.answer } : { status: "error", error };
}

/** The question of an abandoned ask is withdrawn if it still waits in this process. */
function release(askId: string, { self, system }: AnyActorScope, { isAbandoned }: { isAbandoned: boolean }): void {
  system.scheduler.cancel(self["_parent"] ?? self, askId);
  const core = coreIn(system);
  if (core === undefined) return;
  const asks = openAsksOf(core);
  asks.end(askId);
  if (!isAbandoned) return;
  const { gate } = surroundingsOf(system);
  if (gate === undefined) asks.abandon(askId);
  else gate.pass(() => asks.abandon(askId), "", STOP);
}
