/**
 * Teaches: a tree with your own machine at each level. A market data service streams quotes from two venues, one of them in
 * another process. No server is needed.
 *
 *   npm run example:feeds
 *   npm run example:feeds -- --servers nats://127.0.0.1:4222   over NATS
 *   npm run example:feeds -- --stay                            keeps running, with the dashboard
 *
 * Read venue.ts first, and then quote.ts and desk.ts. The files exchange.ts and story.ts only cause the faults.
 * venue.test.ts is a generated test.
 */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { extname } from "node:path";
import { parseArgs } from "node:util";
import { childProcess, createNode, memoryTransport, stopOnSignals } from "fractal-tree";
import { dashboard } from "fractal-tree/dashboard";
import { connectNats } from "fractal-tree/nats";
import { desk, deskOptions } from "./desk.js";
import { startExchange } from "./exchange.js";
import { createApi } from "./http.js";
import { play } from "./story.js";
import { venue } from "./venue.js";

const { servers, stay } = parseArgs({ options: { servers: { type: "string" }, stay: { type: "boolean" } } }).values;
const tree = `feeds-${randomUUID().slice(0, 8)}`;
const transport = servers === undefined ? memoryTransport() : await connectNats({ servers, tree });
using exchange = await startExchange();

const program = new URL(`venue-process${extname(import.meta.url)}`, import.meta.url);
const env = { FEEDS_URL: exchange.urlOf("beta"), FEEDS_SERVERS: servers ?? "", FEEDS_TREE: tree };
const root = createNode({
  path: "md",
  transport,
  machine: desk,
  machineOptions: deskOptions,
  children: [
    { id: "alpha", ...venue(exchange.urlOf("alpha")) },
    { id: "beta", start: childProcess(program, { env }), startTimeoutMs: 60_000 },
  ],
});
const server = createApi(root);
stopOnSignals(root);
await root.start();
await root.until("SYNCHRONIZED");
await once(server.listen(0, "127.0.0.1"), "listening");
const api = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

await Promise.race([play(root, exchange, api), root.ended]);
if (stay === true && root.health.live) {
  await using board = await dashboard(root, { payloads: true }).listen();
  console.log(`\nTry: curl -X PUT ${api}/alpha/SOL\nDashboard: ${board.url}`);
  await root.ended;
}
await root.stop();
server.close().closeAllConnections();
await transport.close();
