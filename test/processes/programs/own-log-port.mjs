// Runs a node in a thread that no supervisor has started, and whose `workerData` has a port for the program's own log.
import { isMainThread, MessageChannel, Worker } from "node:worker_threads";
import { createNode, memoryTransport } from "fractal-tree";

if (isMainThread) {
  const { port2: logPort } = new MessageChannel();
  const worker = new Worker(new URL(import.meta.url), { workerData: { logPort }, transferList: [logPort] });
  worker.on("exit", (code) => process.exit(code));
} else {
  const node = createNode({ path: "shop", transport: memoryTransport(), logger: "info" });
  await node.start();
  await node.stop();
}
