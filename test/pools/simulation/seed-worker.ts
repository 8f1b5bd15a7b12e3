/** Runs a pool for each seed that it is sent. */
import type { SeedOrder } from "../../simulation/seed-worker.js";
import { PoolRun } from "./pool-run.js";

let run: PoolRun | null = null;

process.on("warning", ({ message }) => run?.ledger.breaks("nothing throws", message));

process.on("message", ({ seed }: SeedOrder) => {
  run = new PoolRun(seed);
  void run.run().then((report) => process.send?.(report));
});
