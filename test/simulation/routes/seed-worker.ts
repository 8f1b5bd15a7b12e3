/** Runs the simulation of direct routes for each seed that it is sent. */
import type { SeedOrder } from "../seed-worker.js";
import { RoutesRun } from "./routes-run.js";

let run: RoutesRun | null = null;

process.on("warning", ({ message }) => run?.history.breaks("no-uncaught", message));

process.on("message", ({ seed }: SeedOrder) => {
  run = new RoutesRun(seed);
  void run.run().then((report) => process.send?.(report));
});
