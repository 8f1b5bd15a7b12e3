/** Runs the seeds of clients that it is sent, one at a time. */
import type { SeedOrder, SeedReport } from "../seed-worker.js";
import { ClientsRun } from "./clients-run.js";

let run: ClientsRun | null = null;
process.on("warning", ({ message }) => run?.breaks(message));

async function report({ seed }: SeedOrder): Promise<SeedReport> {
  const { broken, ...counts } = await (run = new ClientsRun(seed)).run();
  return {
    seed,
    ...counts,
    broken: broken === null ? [] : [{ invariant: `"${broken.slice(0, 80)}"`, what: broken, atMs: 0 }],
  };
}

process.on("message", (order: SeedOrder) => void report(order).then((result) => process.send?.(result)));
