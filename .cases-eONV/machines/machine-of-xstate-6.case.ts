// A machine of XState 6 runs, or is refused with a message that names XState, as one of XState 4 is.
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { createNode, memoryTransport } from "fractal-tree";
import { actorKind, actors } from "fractal-tree/actors";
import { scratchFolder, verdict } from "./kit.js";

const project = scratchFolder();
writeFileSync(join(project, "package.json"), '{ "type": "module" }');
execFileSync(
  "npm",
  ["install", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund", "xstate@6.0.0-alpha.52"],
  { cwd: project },
);
const { createMachine } = createRequire(join(project, "index.js"))("xstate");

const machine = createMachine({ initial: "unpaid", states: { unpaid: { on: { pay: { target: "paid" } } }, paid: {} } });
process.on("uncaughtException", (error) => verdict(false, { uncaught: String(error) }));
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
try {
  const order = actorKind("order", machine);
  await actors(node).host([order]);
  await actors(node).of(order).create("o-1");
  const { value } = await actors(node).of(order).send("o-1", { type: "pay" });
  verdict(value === "paid", value);
} catch (error) {
  verdict(/xstate/i.test(String(error)), String(error));
}
