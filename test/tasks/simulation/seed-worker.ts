/** Runs a board for each seed that it is sent. */
import type { SeedOrder } from "../../simulation/seed-worker.js";
import { BoardRun } from "./board-run.js";

let run: BoardRun | null = null;

process.removeAllListeners("warning");
process.on("warning", ({ message }) => {
  // A node that ends while its host is away cannot give its lease back, and says so.
  if (!message.startsWith("the hook services")) run?.breaks(message);
});

process.on("message", ({ seed }: SeedOrder) => {
  run = new BoardRun(seed);
  void run.run().then((report) => process.send?.(report));
});
