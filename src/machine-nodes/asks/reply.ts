/** The receiver's side of an ask. */
import {
  type ActionArgs,
  type ActionFunction,
  type AnyActorRef,
  type AnyEventObject,
  type DoNotInfer,
  type EventObject,
  type MachineContext,
  type ParameterizedObject,
  sendTo,
} from "xstate";
import { REPLY, type Reply } from "../../tree/protocol/reply.js";
import type { AsConst } from "../../statechart/address.js";
import type { ReplyTo } from "../../statechart/ask-types.js";
import { portOf } from "../../statechart/port.js";
import { sendReply } from "./send-reply.js";

type Sendable<Answer> = AsConst<Answer>;

/** Unlike `unknown`, this does not absorb the type of a function beside it. */
type ValueOf<Answer> = unknown extends Answer ? {} | null | undefined : Answer;

/**
 * Returns an action that answers an `ask`, in the step of its event or in a later one. Only the first reply counts, and one
 * that no ask waits for does nothing. A step that crashes sends no reply, and a durable actor replies after its commit.
 *
 * @example
 * ```ts
 * setup({ types: {} as { events: { type: "count"; replyTo: ReplyTo<number> } } }).createMachine({
 *   on: { count: { actions: reply(({ event }) => event.replyTo, 7) } },
 * });
 * ```
 */
export function reply<
  Context extends MachineContext,
  Cause extends EventObject,
  Params extends ParameterizedObject["params"] | undefined,
  Events extends EventObject = AnyEventObject,
  Answer = unknown,
  // Without const, TypeScript widens the strings in an answer that a function returns.
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- it is there to be const
  const Given extends Sendable<Answer> = Answer,
>(
  to:
    | ReplyTo<Answer>
    | null
    | undefined
    | ((args: ActionArgs<Context, Cause, Events>, params: Params) => ReplyTo<Answer> | null | undefined),
  answer: DoNotInfer<ValueOf<Answer>> | ((args: ActionArgs<Context, Cause, Events>, params: Params) => Given),
): ActionFunction<Context, Cause, Events, Params, never, never, never, never, never> {
  type Arguments = [args: ActionArgs<Context, Cause, Events>, params: Params];
  const port = (...[{ system }]: Arguments): AnyActorRef =>
    portOf("reply", (event) => sendReply(system, event as Reply));
  const replyOf = (...args: Arguments): AnyEventObject => ({
    type: REPLY,
    to: typeof to === "function" ? to(...args) : to,
    answer: typeof answer === "function" ? (answer as (...given: Arguments) => unknown)(...args) : answer,
  });
  return sendTo(port as never, replyOf as never) as never;
}
