// Runs whose child workflows wait for an approval cost the database next to nothing, as runs do that wait for it themselves.
import pg from "pg";
import { createNode, memoryTransport } from "fractal-tree";
import { postgresState, workflows } from "fractal-tree/workflows";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";
const { connectionString } = await postgresServer();
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
let bytes = 0;
const pool = new pg.Pool({ connectionString }).on("error", () => {});
pool.on("connect", (client: any) => client.connection.stream.on("data", (data: Buffer) => (bytes += data.length)));
const flows = workflows(node, { state: postgresState({ pool }) });
await Promise.all(
  Array.from({ length: 400 }, () => flows.start([{ id: "review", workflow: [{ id: "approve", signal: "approval" }] }])),
);
while ((await flows.list({ waitsFor: "signal:approval", limit: 1_000 })).length < 400) await sleep(500);
await sleep(10_000);
bytes = 0;
await sleep(5_000);
verdict(bytes / 5 < 30_000, { bytesReadPerSecond: bytes / 5, waitingRuns: 400 });
