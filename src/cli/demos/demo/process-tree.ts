/** The tree with every node as a process of its own over a nats-server; the root is the demo's own process. */
import { once } from "node:events";
import type { Transport } from "../../../index.js";
import { connectNats } from "../../../nats.js";
import { createDemoNode, type DemoTree, PATHS_BELOW_ROOT, ROOT, started } from "./demo-tree.js";
import { DEMO_TREE, type NatsServer, startNatsServer } from "../nats-server.js";
import { Forks } from "../forking.js";
import type { Timeline } from "./timeline.js";
import type { WorkerReport } from "./worker.js";

/** What the tree gets for its ordered end, and after that whoever that did not reach, milliseconds. */
const SHUTDOWN_MS = 1_000;
const GRACE_MS = 300;

export async function startProcessTree(timeline: Timeline): Promise<DemoTree> {
  const server = await startNatsServer();
  try {
    const transport = await connectNats({ servers: server.url, tree: DEMO_TREE });
    return await started(processTree(server, transport, timeline));
  } catch (error) {
    await server[Symbol.asyncDispose]();
    throw error;
  }
}

function processTree(server: NatsServer, transport: Transport, timeline: Timeline): DemoTree {
  const forks = new Forks();
  const root = createDemoNode(ROOT, transport);
  root.on("state.changed", (change) => timeline.entered(change));
  return {
    description: `in ${PATHS_BELOW_ROOT.length + 1} processes, over nats-server (process ${server.pid})`,
    root,
    broken: forks.broken,
    kill: async (path) => `killed: ${await forks.kill(`the process of ${path}`)}`,
    async respawn(path) {
      const child = forks.start(`the process of ${path}`, "demo/worker.js", [path, server.url, transport.tree]);
      child.on("message", ({ change, atMs }: WorkerReport) => timeline.entered(change, atMs));
      await once(child, "spawn");
    },
    async [Symbol.asyncDispose]() {
      try {
        await root.shutdownTree({ timeoutMs: SHUTDOWN_MS });
      } finally {
        // Whoever had no parent at the time was not reached.
        await forks.killAll(GRACE_MS);
        await transport.close();
        await server[Symbol.asyncDispose]();
      }
    },
  };
}
