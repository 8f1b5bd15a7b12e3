/** The gauge of the runs that wait for a slot. */
import { expect, test } from "vitest";
import { prometheusMetrics } from "../../../src/operations/telemetry/prometheus.js";
import { workflows } from "../../../src/workflows.js";
import { FREE_MAX } from "../../../src/workflows/state/state-manager.js";
import { forever } from "../../tree/node/kit.js";
import { measuredTree } from "./kit.js";

test.each([0, 3, FREE_MAX + 3])("a queue of %i runs is counted", async (queued) => {
  const metrics = prometheusMetrics();
  const { world, a } = await measuredTree(metrics);
  const flows = workflows(a, { runsMax: 1, executors: { forever } });
  await world.settle(Promise.all(Array.from({ length: queued + 1 }, () => flows.start([{ id: "forever" }]))));
  await world.clock.advance(1_500);
  expect(await world.settle(metrics.text())).toContain(`fractal_tree_runs_queued{node="shop.a"} ${queued}\n`);
});
