/** Ready-made actor logic with which a user's machine uses the node that runs it. */
import type { CallbackActorLogic, EventObject, PromiseActorLogic } from "xstate";
import type { CoordinationState, DegradedReason } from "../../../../machines/node/coordination.js";
import { known, record } from "../../../base/option-checks.js";
import { assertPath } from "../../protocol/path.js";
import { hostedListener, hostedPromise, requireHost } from "../../statechart/logic.js";
import type { Node } from "../node.js";
import type { PathCallOptions } from "../options/calls.js";
import { commandOf } from "../options/contract.js";
import type { Callable } from "../options/operation.js";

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
