/** Runs the simulation of live actors for each seed that it is sent. */
import type { SeedOrder } from "../../../simulation/seed-worker.js";
import { runOf } from "./run-of.js";

let run: ReturnType<typeof runOf> | null = null;

process.on("warning", ({ message }) => run?.history.breaks("no-uncaught", message));

process.on("message", ({ seed }: SeedOrder) => {
  run = runOf(seed);
  void run.run().then((report) => process.send?.(report));
});
