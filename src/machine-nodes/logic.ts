/** Ready-made actor logic with which a user's machine uses the node that runs it. */
import {
  type ActionArgs,
  type ActionFunction,
  type AnyActorRef,
  type AnyEventObject,
  type CallbackActorLogic,
  type DoNotInfer,
  type EventObject,
  type MachineContext,
  type ParameterizedObject,
  type PromiseActorLogic,
  sendTo,
  type SendToActionOptions,
} from "xstate";
import type { CoordinationState, DegradedReason } from "../../machines/node/coordination.js";
import { known, record } from "../base/option-checks.js";
import { assertPath } from "../tree/protocol/path.js";
import { encodeKept } from "../tree/protocol/payloads/payload.js";
import type { AsConst, MachineAddress } from "../statechart/address.js";
import { hostedListener, hostedPromise, requireHost } from "../statechart/logic.js";
import type { Node } from "../node-api/node.js";
import type { PathCallOptions } from "../tree/node/options/calls.js";
import { commandOf } from "../tree/node/options/contract.js";
import type { Callable } from "../tree/node/options/operation.js";
import { machineHostOf } from "./host.js";
import { postEvent } from "./events/post-event.js";
import { outwardPort } from "./events/sending.js";

/** The options of `callTree`: those of `call` that suit every invocation. */
export type CallTreeOptions = Pick<
  PathCallOptions,
  "timeoutMs" | "idempotent" | "retry" | "key" | "onOverload" | "meta"
>;

/** The event that `nodeState` sends. */
export interface NodeStateEvent {
  readonly type: "node.state";
  readonly state: CoordinationState;
  /** Why the node is DEGRADED; empty in other states. */
  readonly reasons: readonly DegradedReason[];
}

/** The event that `nodeDocument` sends. Nothing checks that the parent's document is a `Document`. */
export interface NodeDocumentEvent<Document = unknown> {
  readonly type: "node.document";
  readonly document: Document;
}

/**
 * Returns the node that runs a machine. Pass the `system` that XState gives to actions and actor logic.
 *
 * @throws WrongStateError if the machine runs outside a node
 * @example
 * ```ts
 * const report = ({ system }: { system: object }) => nodeOf(system).report({ pumping: true });
 * ```
 */
export function nodeOf(system: object): Node {
  return requireHost(system) as Node;
}

/**
 * Creates actor logic that calls the node at `path` with the invocation's input. The result goes to `onDone`, and a
 * `CommandError` to `onError`. Leaving the state cancels the call.
 *
 * @throws InvalidOptionError, InvalidPathError
 * @example
 * ```ts
 * const priceOf = callTree<number, string>("shop.prices", "priceOf", { timeoutMs: 2_000 });
 * ```
 */
export function callTree<Input, Output>(
  path: string | ((input: Input) => string),
  operation: Callable<Input, Output>,
  options?: CallTreeOptions,
): PromiseActorLogic<Output, Input>;
export function callTree<Output = unknown, Input = unknown>(
  path: string | ((input: Input) => string),
  name: string,
  options?: CallTreeOptions,
): PromiseActorLogic<Output, Input>;
export function callTree(
  path: string | ((input: unknown) => string),
  called: string | { readonly command: string },
  options: CallTreeOptions = {},
): PromiseActorLogic<unknown> {
  if (typeof path !== "function") assertPath("path", path);
  known("options", record("options", options), ["timeoutMs", "idempotent", "retry", "key", "onOverload", "meta"]);
  return hostedPromise((host, input, signal) =>
    (host as Node).call(typeof path === "function" ? path(input) : path, commandOf(called), input, {
      ...options,
      signal,
    }),
  );
}

/** Actor logic that sends its parent a `NodeStateEvent` at once, and again whenever the node's state changes. */
export const nodeState: CallbackActorLogic<EventObject> = hostedListener((host, sendBack) => {
  const node = host as Node;
  let last: CoordinationState | null = null;
  const send = ({ state, reasons }: Omit<NodeStateEvent, "type">): void => {
    // A machine starts during a change of state, which its new listener then receives too.
    if (state === last) return;
    last = state;
    const event: NodeStateEvent = { type: "node.state", state, reasons };
    sendBack(event);
  };
  send(node.status);
  return node.on("state.changed", send);
});

/** Actor logic that sends its parent a `NodeDocumentEvent` at once if the node has a document, and again after each change. */
export const nodeDocument: CallbackActorLogic<EventObject> = hostedListener((host, sendBack) => {
  const node = host as Node;
  let last: Uint8Array | null = null;
  const send = ({ document }: { readonly document: unknown }): void => {
    // A parent that has restarted sends the same document again.
    const bytes = encodeKept(document, "document");
    if (last !== null && Buffer.compare(last, bytes) === 0) return;
    last = bytes;
    const event: NodeDocumentEvent = { type: "node.document", document };
    sendBack(event);
  };
  const { synced } = node;
  if (synced !== null) send(synced);
  const machine = machineHostOf(node);
  // One document may be for thousands of machines in this process.
  return node.on("sync.received", (received) =>
    machine ? machine.deliverInTurn(() => send(received)) : send(received),
  );
});

type Sendable<Event> = AsConst<Event>;

/**
 * XState's `sendTo` for the machine of another node. A target that begins with the root's name is a full path; any other
 * is below this node, such as a child's id. `".."` is the node that `sendParent` reaches. Events arrive at most once, and in
 * order for one target. If the target is a `MachineAddress`, the compiler checks the event.
 *
 * For `authorize`, a live or durable actor sends as the node that runs it. A durable actor sends after its commit, and takes no `delay`.
 *
 * @example
 * ```ts
 * const halt = sendToNode("pump", { type: "halt" });
 * ```
 */
export function sendToNode<
  Context extends MachineContext,
  Cause extends EventObject,
  Params extends ParameterizedObject["params"] | undefined,
  Events extends EventObject = AnyEventObject,
  Delay extends string = never,
  UsedDelay extends Delay = never,
  Taken extends EventObject = AnyEventObject,
  // Without const, TypeScript widens the type of an event that a function returns to string.
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- it is there to be const
  const Sent extends Sendable<Taken> = Taken,
>(
  target: MachineAddress<Taken> | ((args: ActionArgs<Context, Cause, Events>, params: Params) => MachineAddress<Taken>),
  event: DoNotInfer<Taken> | ((args: ActionArgs<Context, Cause, Events>, params: Params) => Sent),
  options?: SendToActionOptions<Context, Cause, Params, Events, UsedDelay>,
): ActionFunction<Context, Cause, Events, Params, never, never, never, Delay, never> {
  const to = (args: ActionArgs<Context, Cause, Events>, params: Params): AnyActorRef => {
    const path = (typeof target === "function" ? target(args, params) : target) ?? "";
    const { system } = args;
    return outwardPort(system, path, (sent) => postEvent(system, path, sent));
  };
  return sendTo(to as never, event as never, options as never) as never;
}
