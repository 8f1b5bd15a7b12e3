/** The public `tasks`: a task queue whose handlers can emit to durable actors. */
import { deliverChunks } from "./actors/cluster/actors.js";
import { provideChunkDelivery } from "./tasks/worker/chunk-sender.js";
import { type Tasks, type TasksClientOptions, tasks as tasksOf } from "./tasks/tasks.js";
import type { Endpoint } from "./node-api/node.js";

/**
 * Returns the task queue of the tree that a node or client belongs to. The root hosts it: see `hosting`.
 *
 * @example
 * ```ts
 * await tasks(node).work({ add: async ({ input }) => (input as number[]).reduce((sum, each) => sum + each, 0) });
 * const { result } = await tasks(node).create({ type: "add", input: [1, 2] });
 * console.log(await result); // 3
 * ```
 */
export function tasks(node: Endpoint, options?: TasksClientOptions): Tasks {
  provideChunkDelivery(deliverChunks);
  return tasksOf(node, options);
}
