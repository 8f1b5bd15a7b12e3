/** Compares a queue with and without a backlog for each seed that it is sent. */
import type { SeedOrder } from "../../../simulation/seed-worker.js";
import { runTurns } from "./turns-run.js";

process.on("message", ({ seed }: SeedOrder) => {
  const { journal: _journal, ...report } = runTurns(seed);
  process.send?.(report);
});
