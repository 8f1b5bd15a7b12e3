/** The two users' machines of the simulation. A child sends its parent _notes_, and a parent sends a listed child _orders_. */
import { assign, enqueueActions, fromCallback, sendParent, setup } from "xstate";
import { type Node, type NodeChildEvent, nodeChildren, nodeOf, sendToNode } from "../../../src/index.js";

/** A listed child's `args`. Other children have the version 0. */
export interface Args {
  readonly version: number;
}

/** A child's context, which it also reports. */
export interface ChildState extends Args {
  readonly runId: number;
  readonly count: number;
}

export interface Note {
  readonly type: "note";
  readonly runId: number;
  readonly isFarewell: boolean;
}

export interface Order {
  readonly type: "order";
  readonly orderId: number;
}

export type News = NodeChildEvent<ChildState, number>;

export interface ChildStimulus {
  readonly type: "say" | "count" | "finish" | "crash";
}

export interface Entry {
  readonly id: string;
  readonly args: Args;
}

export type ParentStimulus =
  | { readonly type: "list"; readonly entries: readonly Entry[] }
  | { readonly type: "send"; readonly id: string; readonly order: Order }
  | { readonly type: "crash" };

export type End = "stopped" | "crashed" | "finished";

export interface ChildPort {
  nextRunId(): number;
  started(state: ChildState, node: Node, send: (stimulus: ChildStimulus) => void): void;
  counted(state: ChildState): void;
  ordered(runId: number, order: Order): void;
  ended(runId: number, how: End): void;
}

export interface ParentPort {
  /** Returns the function to call when the machine has ended. */
  started(node: Node, send: (stimulus: ParentStimulus) => void): () => void;
  crashing(): void;
  heard(event: News | Note): void;
}

export function createChildMachine(port: ChildPort) {
  return setup({
    types: { context: {} as ChildState, input: {} as Args, events: {} as ChildStimulus | Order, output: {} as number },
    actors: {
      world: fromCallback<ChildStimulus, ChildState>(({ input, system, sendBack }) => {
        port.started(input, nodeOf(system), sendBack);
        return () => port.ended(input.runId, "stopped");
      }),
    },
    actions: {
      say: enqueueActions(({ context: { runId }, enqueue }, isFarewell: boolean) =>
        enqueue(sendParent({ type: "note", runId, isFarewell } satisfies Note)),
      ),
    },
  }).createMachine({
    id: "child",
    context: ({ input }) => ({ version: input.version, runId: port.nextRunId(), count: 0 }),
    invoke: { src: "world", input: ({ context }) => context },
    // Half of the runs are announced by their first event, and the others by their readiness.
    entry: enqueueActions(({ context, enqueue }) => {
      if (context.runId % 2 === 0) enqueue({ type: "say", params: false });
    }),
    initial: "working",
    states: {
      working: {},
      finished: {
        type: "final",
        entry: [({ context }) => port.ended(context.runId, "finished"), { type: "say", params: true }],
      },
    },
    on: {
      say: { actions: { type: "say", params: false } },
      count: {
        actions: [assign({ count: ({ context }) => context.count + 1 }), ({ context }) => port.counted(context)],
      },
      order: { actions: ({ context, event }) => port.ordered(context.runId, event) },
      finish: ".finished",
      crash: {
        actions: ({ context }) => {
          port.ended(context.runId, "crashed");
          throw new Error("a planned crash");
        },
      },
    },
    output: ({ context }) => context.runId,
  });
}

export function createParentMachine(port: ParentPort) {
  return setup({
    types: { context: {} as { readonly entries: readonly Entry[] }, events: {} as ParentStimulus | News | Note },
    actors: {
      nodeChildren,
      world: fromCallback<ParentStimulus>(({ system, sendBack }) => port.started(nodeOf(system), sendBack)),
    },
  }).createMachine({
    id: "parent",
    context: { entries: [] },
    invoke: [{ src: "world" }, { src: "nodeChildren" }],
    on: {
      list: { actions: assign({ entries: ({ event }) => event.entries }) },
      send: { actions: enqueueActions(({ event, enqueue }) => enqueue(sendToNode(event.id, event.order))) },
      note: { actions: ({ event }) => port.heard(event) },
      "node.child": { actions: ({ event }) => port.heard(event) },
      crash: {
        actions: () => {
          port.crashing();
          throw new Error("a planned crash");
        },
      },
    },
  });
}
