/** Schedules on real servers: the log on JetStream, and the runs in a PostgreSQL that the root does not know. */
import { expect, onTestFinished, test } from "vitest";
import { createClient, createNode } from "../../src/index.js";
import { connectNats, jetStreamLog } from "../../src/nats.js";
import { hosting, schedules } from "../../src/services.js";
import { postgresState, workflows } from "../../src/workflows.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

const EVERY_MS = 500;

test("each tick starts one run in PostgreSQL while the root and the application are replaced", async () => {
  await using server = await startNatsServer({ jetstream: true });
  await using postgres = await startPostgres(await findPostgres());
  const connect = async () => {
    const transport = await connectNats({ servers: server.url, tree: "shop" });
    onTestFinished(() => transport.close());
    return transport;
  };
  const startRoot = async () => {
    const transport = await connect();
    const root = createNode({ path: "shop", transport, ...hosting(jetStreamLog(transport)) });
    await root.start();
    return root;
  };
  const ticks: number[] = [];
  const startApp = async () => {
    const app = createClient({ root: "shop", name: "app", transport: await connect() });
    const state = postgresState({ connectionString: postgres.connectionString });
    const flows = workflows(app, {
      state,
      retention: { endedMax: 1 },
      executors: { bill: ({ workflowContext }) => ticks.push(Date.parse(String(workflowContext["scheduledAt"]))) },
    });
    await flows.define({ name: "billing", steps: [{ id: "bill" }] });
    const options = { everyMs: EVERY_MS, missed: "all", workflow: "billing" } as const;
    await schedules(app, { workflows: flows }).declare("billing", options);
    return () => app.stop().then(() => state.close());
  };
  const threeMoreTicks = async (): Promise<void> => {
    const untilMs = Date.now() + 3 * EVERY_MS;
    await expect.poll(() => Math.max(...ticks)).toBeGreaterThan(untilMs);
  };

  const firstRoot = await startRoot();
  const stopFirstApp = await startApp();
  await threeMoreTicks();
  await firstRoot.stop();
  await using _ = await startRoot();
  await threeMoreTicks();
  await stopFirstApp();
  const stopSecondApp = await startApp();
  await threeMoreTicks();
  const [firstMs, lastMs] = [Math.min(...ticks), Math.max(...ticks)];
  const expected = Array.from(
    { length: (lastMs - firstMs) / EVERY_MS + 1 },
    (_each, index) => firstMs + index * EVERY_MS,
  );
  await expect
    .poll(() => ticks.filter((atMs) => atMs <= lastMs).toSorted((one, other) => one - other))
    .toEqual(expected);
  await stopSecondApp();
});
