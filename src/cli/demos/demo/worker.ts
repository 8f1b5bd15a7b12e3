/** One node of the demo's tree as a process: `node worker.js <path> <server> <tree>`, forked by the demo. */
import type { StateChange } from "../../../index.js";
import { connectNats } from "../../../nats.js";
import { endWithDemo, tellDemo } from "../forking.js";
import { createDemoNode } from "./demo-tree.js";
import { nowMs } from "./timeline.js";

/** What a worker tells the demo over IPC. Coordination goes over NATS alone. */
export interface WorkerReport {
  readonly change: StateChange;
  /** When it came about, milliseconds since 1970: the change's own time is that of the worker's clock. */
  readonly atMs: number;
}

endWithDemo();

const [path = "", servers = "", tree = ""] = process.argv.slice(2);
const transport = await connectNats({ servers, tree });
const node = createDemoNode(path, transport);
node.on("state.changed", (change) => tellDemo({ change, atMs: nowMs() } satisfies WorkerReport));
await node.start();
await node.ended;
await transport.close();
process.exit();
