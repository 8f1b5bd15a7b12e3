/** What the benchmark's processes share: the kind, and a node that hosts it alone. */
import * as xstate from "xstate";
import { actorKind, actors, type ActorsOf, type ActorState } from "fractal-tree/actors";
import { createNode, memoryTransport } from "fractal-tree";
import type { Send } from "./load.js";
import { ADD, orderMachine } from "./order.js";

export const order = actorKind("order", orderMachine(xstate));

export type Orders = ActorsOf<typeof order.machine>;

/** Long enough for a machine that is busy with other things. */
export const PATIENT = { commandTimeoutMs: 120_000 };

/** A process of the benchmark. It answers its parent's questions. */
export interface Role<Question = never> extends AsyncDisposable {
  answer(question: Question): object | Promise<object>;
}

export function sendTo(orders: Orders): Send {
  return (id, idempotencyKey) => orders.send(id, ADD, { idempotencyKey });
}

export async function hostAlone(
  state: ActorState,
  maxAwake = 1_000,
  kind = order,
): Promise<AsyncDisposable & { readonly orders: Orders }> {
  const node = createNode({ path: "shop", transport: memoryTransport(), ...PATIENT });
  await node.start();
  await actors(node).host([kind], { state, maxAwake });
  return { orders: actors(node).of(kind), [Symbol.asyncDispose]: () => node.stop().then(() => state.close()) };
}
