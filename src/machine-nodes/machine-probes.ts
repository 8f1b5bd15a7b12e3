/** Lets `testNode` run a node's machine with stand-ins, and see what it does. Outside such a test there is no probe. */
import type { AnyEventObject, AnyStateMachine } from "xstate";
import type { PlainActor, PlainActorOptions } from "../statechart/plain-actor.js";
import type { Transport } from "../tree/transport/transport.js";
import type { Node } from "../node-api/node.js";
import type { NodeRuntime } from "../tree/node/runtime.js";

/** The post that is about to carry a machine's oldest events for one target. Later events wait behind it. */
export interface HeldPost {
  readonly to: string;
  readonly events: readonly AnyEventObject[];
  /** The events that it carries, and those behind it. */
  queued(): readonly AnyEventObject[];
  make(): void;
  /** Forgets so many of the oldest events, and goes on with the rest. */
  lose(count: number): void;
}

export interface MachineProbe {
  /** Called at each start of the machine. */
  createActor(options: PlainActorOptions): PlainActor;
  /** The machine has sent an event with `sendToNode`, or with `sendParent` if the target is null. */
  sent(target: string | null, event: AnyEventObject): void;
  /** The machine has sent an event with `sendToActor`, which only the test may deliver. */
  sentToActor(to: string, event: AnyEventObject, create?: { readonly input?: unknown }): void;
  /** If it returns true, the probe later makes or loses the post. */
  holds(call: HeldPost): boolean;
}

/** Called while a node with a machine is being created. Returns undefined to leave that machine as it is. */
export type ProbeFactory = (node: Node, runtime: NodeRuntime, machine: AnyStateMachine) => MachineProbe | undefined;

/** By the transport of the nodes, which is all that a test controls of them. */
export const machineProbes: WeakMap<Transport, ProbeFactory> = new WeakMap();
