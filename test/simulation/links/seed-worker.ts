/** Runs the simulation of linked sites for each seed that it is sent. */
import type { SeedOrder } from "../seed-worker.js";
import { simulateLinks } from "./links-run.js";

process.on("message", ({ seed }: SeedOrder) => {
  void simulateLinks(seed).then((report) => process.send?.({ ...report, journal: [] }));
});
