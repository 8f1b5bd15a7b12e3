// A step result far above valueBytesMax fails its step; it does not end the orchestrator, although its rows share one small object.
import { Worker } from "node:worker_threads";
import { verdict, within } from "./kit.js";
const program = `
  import { parentPort } from "node:worker_threads";
  import { createNode, memoryLog, memoryTransport } from "${import.meta.resolve("fractal-tree")}";
  import { hosting } from "${import.meta.resolve("fractal-tree/services")}";
  import { workflows } from "${import.meta.resolve("fractal-tree/workflows")}";
  const node = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
  await node.start();
  const flows = workflows(node);
  const customer = { history: Array.from({ length: 5000 }, (_, id) => ({ id })) };
  flows.register("orders", () => Array.from({ length: 5000 }, (_, id) => ({ id, customer })));
  const attempt = () => flows.run([{ id: "orders" }]);
  parentPort.postMessage(await attempt().then(() => "taken", (error) => "refused: " + error.message.slice(0, 200)));`;
const thread = new Worker(new URL(`data:text/javascript,${encodeURIComponent(program)}`), {
  execArgv: [],
  resourceLimits: { maxOldGenerationSizeMb: 192 },
});
const saw = await within(
  45_000,
  new Promise<string>((resolve) => thread.on("message", resolve).on("error", (error) => resolve(error.message))),
);
verdict(saw.startsWith("refused") && saw.includes("valueBytesMax"), saw);
