/** Runs the seeds that it is sent, one at a time. */
import type { SeedOrder } from "../../simulation/seed-worker.js";
import { ActorsRun } from "./actors-run.js";

process.on("message", async ({ seed }: SeedOrder) => process.send?.(await new ActorsRun(seed).run()));
