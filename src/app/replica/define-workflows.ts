/** Stores the workflows of a replica. They go together, so that their number adds no round trips to the start. */
import { propertyOf } from "../../base/mishaps.js";
import type { Workflows } from "../../workflows/api.js";
import { isDeclaredWorkflow } from "../../workflows/declarations/builder.js";

type Definition = Parameters<Workflows["define"]>[0];

/** Definitions of one name go in order, because they get their versions by it. Nothing is in flight after a rejection. */
export async function defineWorkflows(
  service: Workflows,
  definitions: readonly Definition[],
  signal: AbortSignal,
): Promise<void> {
  const latestByName = new Map<unknown, Promise<unknown>>();
  for (const definition of definitions) {
    const name = propertyOf(isDeclaredWorkflow(definition) ? definition.definition : definition, "name");
    const earlier = latestByName.get(name) ?? Promise.resolve();
    const defined = earlier.then(() => service.define(definition, { signal }));
    latestByName.set(name, defined);
  }
  for (const outcome of await Promise.allSettled(latestByName.values())) {
    if (outcome.status === "rejected") throw outcome.reason;
  }
}
