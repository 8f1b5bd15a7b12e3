/** What an orchestrator costs while very many runs sleep, compared with one that has no runs. */
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, memoryTransport } from "fractal-tree";
import { postgresState, type SqlPool, workflows } from "fractal-tree/workflows";
import { Pool } from "pg";
import type { Reading } from "../harness/bench.js";

const SETTLE_MS = 1_000;
const MEASURE_MS = 5_000;
const BATCH = 1_000;

/** Creates the sleeping runs, and returns the measurement. */
export async function idleCost(
  connectionString: string,
  runs: number,
  scale: number,
): Promise<() => Promise<readonly Reading[]>> {
  const pool = new Pool({ connectionString, allowExitOnIdle: true }).on("error", () => {});
  await withOrchestrator(pool, "sleeping", async (flows) => {
    for (let left = runs; left > 0; left -= BATCH)
      await Promise.all(
        Array.from({ length: Math.min(left, BATCH) }, () => flows.start([{ id: "nap", sleep: 86_400_000 }])),
      );
  });
  // Autovacuum would otherwise do this in the middle of another contestant's measurement.
  await pool.query("vacuum analyze sleeping.workflow_states, sleeping.task_states, sleeping.workflow_state_history");
  return async () => {
    const [empty, full] = [await idle(pool, "empty", scale), await idle(pool, "sleeping", scale)];
    return [
      { case: "sleeping runs", unit: "runs", value: runs },
      { case: "CPU with sleeping runs", unit: "×", value: full.cpuMs / empty.cpuMs },
      { case: "queries with sleeping runs", unit: "×", value: full.queries / empty.queries },
      { case: "query time with sleeping runs", unit: "×", value: full.queryMs / empty.queryMs },
    ];
  };
}

async function idle(pool: Pool, schema: string, scale: number) {
  const totals = { queries: 0, queryMs: 0 };
  const counting: SqlPool = {
    end: () => pool.end(),
    connect: async () => {
      const [client, startedMs] = [await pool.connect(), performance.now()];
      const release = (isBroken?: boolean): void => {
        totals.queryMs += performance.now() - startedMs;
        client.release(isBroken);
      };
      const query = (text: string, values?: unknown[]) => {
        totals.queries += 1;
        return client.query(text, values);
      };
      return { query, release, on: client.on.bind(client), off: client.off.bind(client) };
    },
  };
  return withOrchestrator(counting, schema, async () => {
    await sleep(SETTLE_MS * scale);
    Object.assign(totals, { queries: 0, queryMs: 0 });
    const before = process.cpuUsage();
    do await sleep(MEASURE_MS * scale);
    while (totals.queries === 0 || totals.queryMs === 0);
    const { user, system } = process.cpuUsage(before);
    return { ...totals, cpuMs: (user + system) / 1_000 };
  });
}

async function withOrchestrator<Result>(
  pool: SqlPool,
  schema: string,
  work: (flows: ReturnType<typeof workflows>) => Promise<Result>,
): Promise<Result> {
  await using node = createNode({ path: "bench", transport: memoryTransport() });
  await node.start();
  const state = postgresState({ pool, schema });
  await state.initialize();
  return await work(workflows(node, { state }));
}
