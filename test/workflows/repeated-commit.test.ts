import { expect, it } from "vitest";
import { memoryLog } from "../../src/index.js";
import { hosting } from "../../src/services.js";
import { parallel, type StepContext, workflows } from "../../src/workflows.js";
import { storeState } from "../../src/workflows/state/store-state.js";
import { forever, World } from "../tree/node/kit.js";

// The second start has the version, the writer and the time of the first, and took the first one's commit for its own.
it("a second start in the same millisecond begins no step when its commit fails once", async () => {
  const world = new World();
  const node = world.node({ path: "shop", ...hosting(memoryLog({ clock: world.clock })) });
  await world.settle(node.start());
  const state = storeState(node);
  const commit = state.commit.bind(state);
  let commits = 0;
  state.commit = (next) => (++commits === 2 ? Promise.reject(new Error("lost")) : commit(next));
  const begun: string[] = [];
  const work = ({ stepId }: StepContext) => {
    begun.push(stepId);
    return forever();
  };
  const flows = workflows(node, { state, executors: { work } });
  const steps = parallel({ id: "a", type: "work" }, { id: "b", type: "work" });

  await world.settle(flows.start(steps, { id: "run", maxParallel: 1 }));
  await world.settle(flows.start(steps, { id: "run", maxParallel: 2 }));
  await world.run(1_000);
  expect(commits).toBeGreaterThan(1);
  expect(begun).toEqual(["a"]);
});
