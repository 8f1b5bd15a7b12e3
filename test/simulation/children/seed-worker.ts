/** Runs the simulation of a parent and its children for each seed that it is sent. */
import type { SeedOrder } from "../seed-worker.js";
import { simulateChildren } from "./children-run.js";

process.on("message", ({ seed }: SeedOrder) => {
  void simulateChildren(seed).then((report) => process.send?.({ ...report, journal: [] }));
});
