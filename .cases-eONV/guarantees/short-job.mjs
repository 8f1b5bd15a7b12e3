// One run of a job that keeps its state in a folder: exits with 0 if it got its lock, or dies holding it.
import { createNode, memoryTransport } from "fractal-tree";
import { raftLog } from "fractal-tree/raft";
import { hosting, locks } from "fractal-tree/services";
const [dir, fate] = process.argv.slice(2);
const node = createNode({
  path: "job",
  transport: memoryTransport(),
  ...hosting(raftLog({ dir }), { leaseMs: 5_000 }),
});
await node.start();
const held = await locks(node)
  .acquire("nightly", { timeoutMs: fate === "dies" ? 20_000 : 1_500 })
  .catch(() => null);
if (fate === "dies") process.kill(process.pid, "SIGKILL");
await new Promise((resolve) => setTimeout(resolve, 300)); // so that a wait that was given up leaves the queue
process.exit(held === null ? 3 : 0);
