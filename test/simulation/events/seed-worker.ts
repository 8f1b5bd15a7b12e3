/** Runs the simulation of events for each seed that it is sent. */
import type { SeedOrder } from "../seed-worker.js";
import { simulateEvents } from "./events-run.js";

process.on("message", ({ seed }: SeedOrder) => {
  void simulateEvents(seed).then((report) => process.send?.({ ...report, journal: [] }));
});
