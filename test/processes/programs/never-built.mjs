/** A child that creates the file in `data`, and then waits until its start is aborted. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { runChild } from "fractal-tree";

await runChild(async ({ data, signal }) => {
  writeFileSync(data, "");
  await once(signal, "abort");
  throw signal.reason;
});
