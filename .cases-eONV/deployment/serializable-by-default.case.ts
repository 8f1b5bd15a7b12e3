// On a database whose default isolation level is serializable, two busy orchestrators neither fail a call nor report an outage.
import { createNode, memoryTransport } from "fractal-tree";
import { postgresState, workflows } from "fractal-tree/workflows";
import pg from "pg";
import { verdict, within } from "./kit.js";
import { postgresServer } from "./postgres.js";
const { connectionString } = await postgresServer();
const admin = new pg.Client({ connectionString });
await admin.connect();
await admin.query("alter database postgres set default_transaction_isolation = 'serializable'");
await admin.end();
const [failed, reported]: [string[], string[]] = [[], []];
let runs = 0;
async function orchestrator(path: string): Promise<void> {
  const node = createNode({ path, transport: memoryTransport() });
  await node.start();
  const state = postgresState({ connectionString });
  await state.initialize();
  const flows = workflows(node, {
    state,
    executors: { work: () => 1 },
    onError: (error) => reported.push(String(error)),
  });
  const untilMs = Date.now() + 12_000;
  const customer = async () => {
    while (Date.now() < untilMs) {
      try {
        const { id } = await flows.run([
          { id: "a", type: "work" },
          { id: "b", type: "work", dependencies: ["a"] },
        ]);
        await flows.list({ status: "running" });
        await flows.delete(id);
        runs++;
      } catch (error) {
        failed.push(String(error));
      }
    }
  };
  await Promise.all(Array.from({ length: 8 }, customer));
}
await within(35_000, Promise.all([orchestrator("east"), orchestrator("west")]));
verdict(runs > 0 && failed.length + reported.length === 0, {
  runs,
  failed: failed.length,
  reported: reported.length,
  first: failed[0] ?? reported[0],
});
