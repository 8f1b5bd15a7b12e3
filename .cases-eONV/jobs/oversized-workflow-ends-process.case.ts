// A workflow of more than 100,000 steps is refused by that limit, also when it is written with sequential() and parallel().
import { Worker } from "node:worker_threads";
import { verdict, within } from "./kit.js";
const program = `
  import { parentPort } from "node:worker_threads";
  import { createNode, memoryLog, memoryTransport } from "${import.meta.resolve("fractal-tree")}";
  import { hosting } from "${import.meta.resolve("fractal-tree/services")}";
  import { parallel, sequential, workflows } from "${import.meta.resolve("fractal-tree/workflows")}";
  const node = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
  await node.start();
  const flows = workflows(node);
  const stage = (name) => Array.from({ length: 51000 }, (_, n) => ({ id: name + n, type: name }));
  const attempt = async () => flows.create(sequential(parallel(stage("fetch")), parallel(stage("index"))));
  parentPort.postMessage(await attempt().then(() => "taken", (error) => "refused: " + error.message.slice(0, 200)));`;
const thread = new Worker(new URL(`data:text/javascript,${encodeURIComponent(program)}`), {
  execArgv: [],
  resourceLimits: { maxOldGenerationSizeMb: 192 },
});
const saw = await within(
  45_000,
  new Promise<string>((resolve) => thread.on("message", resolve).on("error", (error) => resolve(error.message))),
);
verdict(saw.startsWith("refused"), saw);
