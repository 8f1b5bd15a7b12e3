/** The action with which one durable actor sends an event to another. */
import type {
  ActionArgs,
  ActionFunction,
  AnyEventObject,
  AnyStateMachine,
  EventObject,
  MachineContext,
  ParameterizedObject,
} from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import { known, record } from "../../base/option-checks.js";
import { hostOf } from "../../tree/statechart/host.js";
import { messageAction } from "../statechart/durable-logic.js";
import { type ActorEvent, type ActorInput, type ActorKind, assertKindName } from "./actor-kind.js";
import { checkCreation, type CreateOption } from "./create-option.js";
import { messengerOf, type OutgoingMessage } from "./messenger.js";

export type Computed<Value, Args, Params> = Value | ((args: Args, params: Params) => Value);

type EventFor<Kind> =
  Kind extends ActorKind<infer Machine extends AnyStateMachine> ? ActorEvent<Machine> : AnyEventObject;

type InputFor<Kind> = Kind extends ActorKind<infer Machine extends AnyStateMachine> ? ActorInput<Machine> : unknown;

/** Unlike `unknown`, this does not absorb the type of a function beside it. */
type ValueOf<Input> = unknown extends Input ? {} | null | undefined : Input;

/**
 * Returns an action that sends an event to another durable actor. The message is committed with the step. It is applied
 * exactly once, after all earlier messages from the same sender to the same receiver, or becomes a dead letter.
 *
 * In a live actor or a replica's supervised machine, the message waits in memory. It keeps its order, and is lost if the
 * replica dies first.
 *
 * With `{ create: { input } }`, a receiver that does not exist is created first. `input` may be a function too.
 *
 * Give the kind by its name where it cannot be imported, as in a message to the machine's own kind.
 *
 * @throws InvalidOptionError
 */
export function sendToActor<
  Context extends MachineContext,
  Trigger extends AnyEventObject,
  Params extends ParameterizedObject["params"] | undefined,
  Event extends EventObject,
  Kind extends ActorKind | string,
  // Without const, TypeScript widens the type of an event that a function returns to string.
  const Sent extends EventFor<Kind>,
>(
  kind: Kind,
  id: Computed<string, ActionArgs<Context, Trigger, Event>, Params>,
  event: Computed<Sent, ActionArgs<Context, Trigger, Event>, Params>,
  options: {
    readonly create?: CreateOption<
      InputFor<Kind>,
      Computed<ValueOf<InputFor<Kind>>, ActionArgs<Context, Trigger, Event>, Params>
    >;
  } = {},
): ActionFunction<Context, Trigger, Event, Params, never, never, never, never, never> {
  const name = typeof kind === "string" ? kind : propertyOf(kind, "name");
  assertKindName("kind", name);
  known("options", record("options", options), ["create"]);
  const create = checkCreation(options.create);
  const messageOf = (args: unknown, params: unknown): OutgoingMessage => ({
    kind: name,
    id: compute(id, args, params),
    event: compute(event, args, params),
    create: create && { input: compute(create.input, args, params) },
  });
  return messageAction("sendToActor", messageOf, (args, params) => {
    const messenger = messengerOf(hostOf(propertyOf(args, "system") as object));
    messenger?.send(messageOf(args, params));
    return messenger !== undefined;
  });
}

export function compute(value: unknown, args: unknown, params: unknown): unknown {
  return typeof value === "function" ? (value as (args: unknown, params: unknown) => unknown)(args, params) : value;
}
