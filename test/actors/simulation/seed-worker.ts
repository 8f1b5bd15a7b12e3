/** Runs the seeds that it is sent, one at a time. */
import type { SeedOrder } from "../../simulation/seed-worker.js";
import { runOf } from "./runs.js";

process.on("message", async ({ seed }: SeedOrder) => process.send?.(await runOf(seed).run()));
