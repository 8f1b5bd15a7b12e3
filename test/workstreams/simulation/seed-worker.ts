/** Runs the seeds of workstreams that it is sent, one at a time. */
import type { SeedOrder, SeedReport } from "../../simulation/seed-worker.js";
import { WorkstreamsRun } from "./workstreams-run.js";

let run: WorkstreamsRun | null = null;
process.on("warning", ({ message }) => run?.breaks(message));

async function report({ seed }: SeedOrder): Promise<SeedReport> {
  const { broken, ...counts } = await (run = new WorkstreamsRun(seed)).run();
  return {
    seed,
    ...counts,
    broken: broken === null ? [] : [{ invariant: `"${broken.slice(0, 80)}"`, what: broken, atMs: 0 }],
  };
}

process.on("message", (order: SeedOrder) => void report(order).then((result) => process.send?.(result)));
