/** Runs the seeds that it is sent, one at a time. */
import type { SeedOrder, SeedReport } from "../../../simulation/seed-worker.js";
import { runSeed } from "./seeds.js";

/** What nobody caught, and the runtime tells as a warning. */
const warnings: SeedReport["broken"][number][] = [];
process.on("warning", ({ message }) => warnings.push({ invariant: "no warnings", what: message, atMs: 0 }));

process.on("message", async ({ seed }: SeedOrder) => {
  const { broken, steps, operations, terms, recoveryMs } = await runSeed(seed);
  const all = [...(broken === null ? [] : [broken]), ...warnings.splice(0)];
  process.send?.({
    seed,
    broken: all,
    steps,
    nodes: 0,
    calls: operations,
    handovers: terms,
    recoveryMs,
  } satisfies SeedReport);
});
