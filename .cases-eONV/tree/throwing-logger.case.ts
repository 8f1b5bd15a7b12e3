// The logger's disk is full and it throws: the node works and stops all the same.
import { createNode, memoryTransport } from "fractal-tree";
import { verdict, within } from "./kit.js";
let isBroken = false;
const log = (): void => {
  if (isBroken) throw new Error("ENOSPC");
};
const p = createNode({
  path: "p",
  transport: memoryTransport(),
  logger: { debug: log, info: log, warn: log, error: log },
});
await p.start();
isBroken = true;
const stop = p.stop({ timeoutMs: 1_000 }).then(() => "stopped", String);
verdict(
  (await within(3_000, stop)) === "stopped" && (await within(1_000, p.ended)) === "stopped",
  await within(10, stop),
);
