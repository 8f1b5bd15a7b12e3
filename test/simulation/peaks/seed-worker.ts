/** Runs the simulation of a peak for each seed that it is sent. */
import type { SeedOrder } from "../seed-worker.js";
import { simulatePeak } from "./peak-run.js";

process.on("message", ({ seed }: SeedOrder) => {
  void simulatePeak(seed).then((report) => process.send?.({ ...report, journal: [] }));
});
