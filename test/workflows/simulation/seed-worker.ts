/** Runs the seeds that it is sent, one at a time. */
import type { SeedOrder, SeedReport } from "../../simulation/seed-worker.js";
import { WorkflowsRun } from "./workflows-run.js";

process.on("message", async ({ seed }: SeedOrder) => {
  const { broken: what, ...counts } = await new WorkflowsRun(seed).run();
  const broken = what === null ? [] : [{ invariant: "workflows", what, atMs: 0 }];
  process.send?.({ seed, nodes: 5, broken, ...counts } satisfies SeedReport);
});
