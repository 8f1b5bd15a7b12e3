/** Runs the simulation of a faulty child for each seed that it is sent. */
import type { SeedOrder } from "../seed-worker.js";
import { simulateConfined } from "./confined-run.js";

process.on("message", ({ seed }: SeedOrder) => {
  void simulateConfined(seed).then((report) => process.send?.({ ...report, journal: [] }));
});
