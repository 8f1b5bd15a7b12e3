/** Runs a program with and without a deploy for each seed that it is sent. */
import type { SeedOrder } from "../seed-worker.js";
import { simulateChosenBuild } from "./deploy-run.js";

process.on("message", ({ seed }: SeedOrder) => {
  void simulateChosenBuild(seed).then((report) => process.send?.({ ...report, journal: [], harms: [] }));
});
