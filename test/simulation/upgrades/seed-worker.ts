/** Runs a program with and without a deploy for each seed that it is sent. */
import type { SeedOrder } from "../seed-worker.js";
import { simulateUpgrade } from "./upgrade-run.js";

process.on("message", ({ seed }: SeedOrder) => {
  void simulateUpgrade(seed).then((report) => process.send?.({ ...report, journal: [] }));
});
