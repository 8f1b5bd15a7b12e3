/** The systems and statecharts that several workloads of the benchmark `growth` use. */
import { createNode, memoryTransport, type MachineNodeOptions, type Node, type NodeOptions } from "fractal-tree";
import { type App, type AppOptions, operation, startApp, task } from "fractal-tree/app";
import { assign, createMachine } from "xstate";
import { together } from "../harness/child-process.js";

export const ADD = { type: "add" } as const;

/** It counts `add` events, and no workload opens it. */
export const door = createMachine({
  context: { count: 0 },
  initial: "shut",
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
  states: { shut: { on: { open: "open" } }, open: {} },
});

export const job = task("job", operation<number, void>());

export interface Pair extends AsyncDisposable {
  readonly parent: Node;
}

/** Starts the node `parent` and its child `parent.child`. */
export async function startPair(
  options: Pick<NodeOptions, "commands" | "concurrency" | "queueMax"> & MachineNodeOptions,
): Promise<Pair> {
  const transport = memoryTransport();
  const parent = createNode({ path: "parent", transport, logger: "silent", children: [{ id: "child" }] });
  const child = createNode({ path: "parent.child", transport, logger: "silent", ...options });
  await Promise.all([parent.start(), child.start()]);
  await parent.until("SYNCHRONIZED");
  return { ...together(parent, child), parent };
}

/** Starts one replica, in memory unless the options name a storage. */
export function startReplica(options: Partial<AppOptions> = {}): Promise<App> {
  return startApp({ name: "growth", storage: "memory", logger: "silent", ...options });
}
