/** A child that holds a lock, the file in its argument, until its start is aborted. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { runChild } from "fractal-tree";

await runChild(async ({ signal }) => {
  writeFileSync(process.argv[2], "held\n");
  await once(signal, "abort");
  writeFileSync(process.argv[2], "released\n");
  throw signal.reason;
});
