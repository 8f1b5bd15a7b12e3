/** Runs the simulation of a tree of machines for each seed that it is sent. */
import type { SeedOrder } from "../seed-worker.js";
import { simulateMachines } from "./machines-run.js";

process.on("message", ({ seed }: SeedOrder) => {
  void simulateMachines(seed).then((report) => process.send?.({ ...report, journal: [] }));
});
