/** One node of the demo's tree as a process: `node worker.js <path> <server> <tree>`, forked by the demo. */
import { connectNats } from "../../../nats.js";
import { endWithDemo } from "../forking.js";
import { createDemoNode } from "./demo-tree.js";
import { nowMs } from "./timeline.js";
import type { WorkerReport } from "./worker-report.js";

endWithDemo();

const [path = "", servers = "", tree = ""] = process.argv.slice(2);
const transport = await connectNats({ servers, tree });
const node = createDemoNode(path, transport);
node.on("state.changed", (change) => report({ change, atMs: nowMs() }));
await node.start();
await node.ended;
await transport.close();
process.exit();

function report(message: WorkerReport): void {
  if (process.connected) process.send?.(message);
}
