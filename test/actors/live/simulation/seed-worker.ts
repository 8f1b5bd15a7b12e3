/** Runs the simulation of live actors for each seed that it is sent. */
import type { SeedOrder } from "../../../simulation/seed-worker.js";
import { LiveRun } from "./live-run.js";

let run: LiveRun | null = null;

process.on("warning", ({ message }) => run?.history.breaks("no-uncaught", message));

process.on("message", ({ seed }: SeedOrder) => {
  run = new LiveRun(seed);
  void run.run().then((report) => process.send?.(report));
});
