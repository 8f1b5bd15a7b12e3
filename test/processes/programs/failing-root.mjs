/** A root or an application that ends by itself under `stopOnSignals`. Each argument adds one trait. */
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, memoryTransport, stopOnSignals } from "fractal-tree";
import { startApp, stopOnSignals as stopAppOnSignals } from "fractal-tree/app";

const has = (trait) => process.argv.includes(trait);

async function start() {
  const options = { logger: "silent" };
  if (has("app")) {
    const app = await startApp({ ...options, name: "shop", storage: "memory", parts: { node: { onFailed: "end" } } });
    const undo = stopAppOnSignals(app, has("opted-out") ? { exitOnFailure: false } : {});
    return { node: app.node, ended: app.ended, undo };
  }
  const transport = memoryTransport();
  const node = createNode({ ...options, path: "shop", transport, onFailed: "end" });
  const undo = stopOnSignals(node);
  await node.start();
  return { node, transport, ended: node.ended, undo };
}

const sibling = has("sibling") ? await start() : null;
const { node, transport, ended, undo } = await start();
const busy = setInterval(() => {}, 1_000);
if (has("stopped")) await node.stop();
else if (has("cut")) await transport.close();
else node.fail("broken", { dependencyDown: has("dependency") });
await ended;
if (has("own-code")) process.exitCode = 3;
if (has("undone")) undo();
const other = has("successor") ? await start() : sibling;

// This timer outlasts the time that a failed process gets.
await sleep(has("slow") ? 6_000 : 10);
console.log("cleaned up");
await other?.node.stop();
if (!has("busy")) clearInterval(busy);
