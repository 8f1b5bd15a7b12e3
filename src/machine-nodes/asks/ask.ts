/** `ask` as users see it: its types and its checks. `ask-logic.ts` runs it. */
import type {
  AnyEventObject,
  AnyStateMachine,
  EventFromLogic,
  EventObject,
  InputFrom,
  PromiseActorLogic,
} from "xstate";
import { InvalidOptionError } from "../../base/errors.js";
import { propertyOf } from "../../base/mishaps.js";
import type { EventAt } from "../../statechart/address.js";
import type { AnswerTo, QuestionIn } from "../../statechart/ask-types.js";
import { askLogic } from "./ask-logic.js";

/** A node's address, a function from an id to one, a durable or live kind, or a kind's name. */
type Target = string | ((id: string) => string) | { readonly name: string; readonly machine: AnyStateMachine };

type EventOf<To> = To extends { readonly machine: infer Machine extends AnyStateMachine }
  ? EventFromLogic<Machine>
  : To extends (id: string) => infer Address
    ? EventAt<Address>
    : EventAt<To>;

type TypeOf<Event> = Event extends EventObject ? Event["type"] : never;

/** Any event, for a plain string. */
type QuestionFor<To> = string extends TypeOf<EventOf<To>> ? AnyEventObject : QuestionIn<EventOf<To>>;

type OfType<Event, Type> = Event extends EventObject ? ([Event["type"] & Type] extends [never] ? never : Event) : never;

type Creation<Input> = undefined extends Input
  ? { readonly input?: Input }
  : {} extends Input
    ? { readonly input?: Input }
    : { readonly input: Input };

type DurableReceiver<Input> = {
  /** Creates the actor if it does not exist. */
  readonly create?: Creation<Input>;
  /** A repeat with the same key applies nothing, and gets the first reply. A durable actor's own asks take none. */
  readonly idempotencyKey?: string;
};

/** Only a durable kind has a version. */
type ReceiverFor<To> = To extends string
  ? { readonly id?: string } & DurableReceiver<unknown>
  : To extends { readonly version: string; readonly machine: infer Machine extends AnyStateMachine }
    ? { readonly id: string } & DurableReceiver<InputFrom<Machine>>
    : { readonly id: string; readonly create?: undefined; readonly idempotencyKey?: undefined };

type InputOfAsk<To, Type> = ReceiverFor<To> & {
  /** The question, without its `replyTo`. */
  readonly event: OfType<QuestionFor<To>, Type>;
  /** How long to wait for the reply, in milliseconds. @default the node's `commandTimeoutMs` */
  readonly timeoutMs?: number;
};

type OutputFor<To, Type> = string extends Type ? unknown : AnswerTo<EventOf<To>, Type>;

/**
 * Returns actor logic that sends an event with a `replyTo`, and waits for the receiver's `reply`. The answer goes to `onDone`.
 * `onError` gets a `MachineError` with the code `ASK_IGNORED`, `ASK_FAILED` or `ASK_TIMED_OUT`. The event is never repeated.
 *
 * The target is a node as for `sendToNode`, a function from the input's `id` to such a node, or a durable or live kind. A
 * string with an `id` in the input is a kind's name. `type` narrows the input and the answer to one event.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * const count = ask("shop.stock", "count"); // its input: { event: { type: "count", sku: "A1" } }
 * ```
 */
export function ask<To extends Target, const Type extends TypeOf<QuestionFor<To>> = TypeOf<QuestionFor<To>>>(
  to: To,
  type?: Type,
): PromiseActorLogic<OutputFor<To, Type>, InputOfAsk<To, Type>> {
  const isKind = typeof propertyOf(to, "name") === "string" && propertyOf(to, "settings") !== undefined;
  if (typeof to !== "string" && typeof to !== "function" && !isKind)
    throw new InvalidOptionError("to", to, "a node's address, a function that returns one, or a kind");
  if (type !== undefined && typeof type !== "string") throw new InvalidOptionError("type", type, "an event's type");
  return askLogic(to, type) as never;
}
