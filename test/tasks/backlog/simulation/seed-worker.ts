/** Runs a backlog for each seed that it is sent. */
import type { SeedOrder } from "../../../simulation/seed-worker.js";
import { BacklogRun } from "./backlog-run.js";

process.on("message", ({ seed }: SeedOrder) => {
  void new BacklogRun(seed).run().then((report) => process.send?.(report));
});
