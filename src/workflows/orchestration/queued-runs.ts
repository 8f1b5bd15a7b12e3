/** Lets the metrics read how many runs are queued, without loading the code of workflows. */

/** By node, once it has an orchestrator that takes runs. */
export const queuedRunCounters: WeakMap<object, () => number> = new WeakMap();
