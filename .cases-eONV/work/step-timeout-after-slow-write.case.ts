// A step has all of its timeoutMs, however long the transaction took that completed the step before it.
import { createNode, memoryTransport } from "fractal-tree";
import { postgresState, sequential, workflows } from "fractal-tree/workflows";
import { sleep, verdict, within } from "./kit.js";
import { postgresServer } from "./postgres.js";
const { connectionString } = await postgresServer();
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
const flows = workflows(node, { state: postgresState({ connectionString }) });
flows.register("book", ({ write }) => write({ text: "select pg_sleep(4)" })); // as if it waited for a row's lock
flows.register("notify", () => sleep(200));
const run = flows.run(sequential("book", { id: "notify", timeoutMs: 3_000 }));
const end = await within(
  30_000,
  run.then(({ status }) => status, String),
);
verdict(end === "completed", end);
