/** Compares real nodes with the model of listed children for each seed that it is sent. */
import type { SeedOrder } from "../../simulation/seed-worker.js";
import { replay } from "./replay.js";

process.on("message", ({ seed }: SeedOrder) => {
  void replay(seed).then((report) => process.send?.(report));
});
