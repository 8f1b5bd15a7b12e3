/** Runs the simulation of a fleet for each seed that it is sent. */
import type { SeedOrder } from "../seed-worker.js";
import { simulateFleet } from "./fleet-run.js";

process.on("message", ({ seed }: SeedOrder) => {
  void simulateFleet(seed).then((report) => process.send?.({ ...report, journal: [] }));
});
