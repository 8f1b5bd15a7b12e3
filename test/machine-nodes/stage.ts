/** Nodes with machines in simulated processes, with one log. */
import { type AnyEventObject, type AnyStateMachine, assign, createMachine, enqueueActions } from "xstate";
import { createNode, type Node, sendToNode } from "../../src/index.js";
import { SimulatedWorld } from "../../src/testing/world/simulated-world.js";
import { logbook } from "../tree/node/kit.js";

type Options = Omit<Parameters<typeof createNode>[0], "path" | "transport">;

export function stage(network = {}) {
  const world = new SimulatedWorld({ seed: 1, network });
  const { lines, logger } = logbook();
  const add = (path: string, options: Options = {}): Node =>
    world.process(path, (here) => createNode({ path, ...here, logger, ...options }));
  const logged = (event: string) => lines.filter((line) => line["event"] === event);
  /** Lets five seconds pass, in which the promise must settle. */
  const settled = async <Value>(promise: Promise<Value>): Promise<Value> => {
    promise.catch(() => {});
    await world.run(5_000);
    return promise;
  };
  return { world, add, logged, logger, settled };
}

/** A machine that keeps the events that it gets, and crashes at one of the type `poison`. */
export function listener() {
  const heard: AnyEventObject[] = [];
  const hear = ({ event }: { event: AnyEventObject }): void => {
    if (event.type === "poison") throw new Error("poisoned");
    heard.push(event);
  };
  return { heard, machine: createMachine({ on: { "*": { actions: hear } } }) };
}

/**
 * A machine that a test steers. Each event `step` merges its `context` into the machine's, and then sends each of its
 * `events` to the node `to`.
 */
export function puppet(context: Record<string, unknown> = {}): AnyStateMachine {
  const send = enqueueActions(({ event, enqueue }) => {
    for (const each of (event as AnyEventObject)["events"] ?? []) {
      enqueue(sendToNode((event as AnyEventObject)["to"], each) as never);
    }
  });
  const crash = (): never => {
    throw new Error("told to crash");
  };
  const step = { actions: [assign(({ event }: { event: AnyEventObject }) => event["context"] ?? {}), send] };
  return createMachine({ context, on: { step, crash: { actions: crash } } } as never);
}

export const numbered = (count: number, from = 0): AnyEventObject[] =>
  Array.from({ length: count }, (_, index) => ({ type: "n", n: from + index }));
