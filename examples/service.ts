/**
 * Teaches: a service as it is deployed. It tells its load balancer how it is, and leaves in order on SIGTERM.
 * docs/guides/embedding.md has a shorter version.
 *
 *   npm run build && npx tsx examples/service.ts
 *   curl -i http://127.0.0.1:8080/health
 *
 * With NATS_URL set it joins a tree of several processes; the same program serves as parent and as child:
 *
 *   export NATS_URL=nats://127.0.0.1:4222
 *   npx tsx examples/service.ts
 *   TREE_PATH=shop.orders PORT=8081 npx tsx examples/service.ts
 *   curl http://127.0.0.1:8080/hello/orders
 */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as after } from "node:timers/promises";
import { CommandError, createNode, memoryTransport, stopOnSignals } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";

const { NATS_URL, TREE_PATH = "shop", PORT = "8080" } = process.env;
const transport = NATS_URL === undefined ? memoryTransport() : await connectNats({ servers: NATS_URL, tree: "acme" });

const node = createNode({
  path: TREE_PATH,
  transport,
  logger: "warn",
  commands: { hello: ({ from }: { from: string }, { path }) => `${path} greets ${from}` },
});

const server = createServer((request, response) => {
  const [, route, child] = (request.url ?? "").split("/");
  if (route === "health") answer(response, isAvailable() ? 200 : 503, node.status);
  else if (route === "hello" && child !== undefined) void hello(response, child);
  else answer(response, 404, { error: "try /health or /hello/CHILD" });
});

let isLeaving = false;

/** A DEGRADED node still works, with what is left of its tree. */
function isAvailable(): boolean {
  return !isLeaving && node.status.connected && (node.state === "SYNCHRONIZED" || node.state === "DEGRADED");
}

async function hello(response: ServerResponse, child: string): Promise<void> {
  try {
    answer(response, 200, await node.command(child, "hello", { from: node.path }, { timeoutMs: 2_000 }));
  } catch (error) {
    answer(response, error instanceof CommandError ? 502 : 400, { error: String(error) });
  }
}

function answer(response: ServerResponse, status: number, body: unknown): void {
  // Whoever keeps the connection is to ask somebody else next.
  if (isLeaving) response.setHeader("connection", "close");
  response.writeHead(status, { "content-type": "application/json" }).end(`${JSON.stringify(body)}\n`);
}

/** Requests come until the load balancer has heard that we leave. All that have come are answered, for which they need the node. */
async function leave(): Promise<void> {
  isLeaving = true;
  await after(1_000);
  server.close();
  await Promise.race([once(server, "close"), after(5_000, null, { ref: false })]);
}

// Whatever ends the node: nobody is to ask a service that is not there.
node.onStop("server", () => {
  server.close();
  server.closeAllConnections();
});
stopOnSignals(node, { before: leave });
await node.start();
server.listen(Number(PORT), "127.0.0.1", () => {
  console.log(`${TREE_PATH} listens on http://127.0.0.1:${(server.address() as AddressInfo).port}`);
});

// SIGTERM: the server answers its last requests; the node finishes accepted work and tells parent and children; then nothing
// keeps the process alive.
const reason = await node.ended;
await transport.close();
console.log(`${TREE_PATH} ${reason}`);
// Whoever restarts failed services is to know that this one did not leave by itself.
if (reason !== "stopped" && reason !== "shutdown") process.exitCode = 1;
