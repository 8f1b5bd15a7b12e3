/** A backlog for `hosting`, on the simulated table. Its roots keep only two ended tasks in memory. */
import { type TaskBacklog, withParts } from "../../../../src/tasks/backlog/table.js";
import type { SimulatedTable } from "./simulated-table.js";

const done = (): Promise<void> => Promise.resolve();

export function simulatedBacklog(table: SimulatedTable): TaskBacklog {
  return withParts(
    { migrate: done, close: done, [Symbol.asyncDispose]: done },
    {
      limits: { windowSize: 100, windowBytes: 4_194_304, keysMax: 100 },
      recordLimits: { cachedMax: 2, cachedBytesMax: Infinity, batchMax: 50 },
      table,
      inbox: { add: () => Promise.reject(new Error("the simulation has no transactions")) },
      open: done,
    },
  );
}
