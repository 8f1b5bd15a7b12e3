/** Release 0.5.0 beside runs that have dates, bytes or bigints. */
import { createRequire } from "node:module";
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import type { StateManager, WorkflowsOptions } from "../../src/workflows.js";
import { eventually } from "../support/eventually.js";
import { WAIT } from "./expectations.js";
import { emptyDatabase, stopPostgres } from "./postgres-dumps.js";
import { loadRelease } from "./releases.js";
import { startShop } from "./stored-app.js";
import { dataFolder } from "./stored-formats.js";
import { ROW, TYPED_VALUE_FORMATS } from "./stored-typed-values.js";

const [previous, current] = await Promise.all([loadRelease("d39edd44"), loadRelease("current")]);
afterAll(stopPostgres);

const executors: NonNullable<WorkflowsOptions["executors"]> = { row: () => ROW, echo: ({ input }) => input };
const WAITING = { id: "go", signal: "go" };

async function startNode(api: typeof current, path: string) {
  const node = api.createNode({ path, transport: api.memoryTransport() });
  await node.start();
  onTestFinished(() => node.stop());
  return node;
}

function stateOf(api: typeof current, connectionString: string): StateManager {
  const state = api.postgresState({ connectionString });
  onTestFinished(() => state.close());
  return state;
}

describe.for(["folder", "postgres"] as const)("in %s", (engine) => {
  it("this release finishes the sample that it has written", async () => {
    await using data = await dataFolder();
    const sample = TYPED_VALUE_FORMATS[engine];
    await sample.write(current, data.path);
    await expect(sample.check(current, data.path, data.path)).resolves.toBeUndefined();
  });

  it("0.5.0 spends no slot on such a run after a rollback, and finishes the others", async () => {
    await using data = await dataFolder();
    const storage = engine === "folder" ? `file:${data.path}` : await emptyDatabase();
    const steps = [{ id: "echo", input: current.variable("value") }];
    await using first = await startShop(current, storage, { workflows: { runsMax: 0 } });
    await first.workflows.start(steps, { id: "dated", variables: { value: ROW } });
    await first.workflows.start(steps, { id: "plain", variables: { value: ROW.data } });
    await first.workflows.define({ name: "literal", steps: [{ id: "echo", input: ROW }] });
    await first.stop();

    await using old = await startShop(previous, storage, { workflows: { executors, runsMax: 1 } });
    await old.workflows.result("plain", WAIT);
    await expect(old.workflows.get("dated")).rejects.toThrow("format 5");
    await expect(old.workflows.start("literal")).rejects.toThrow("format 5");
    await old.stop();

    await using next = await startShop(current, storage, { workflows: { executors } });
    expect((await next.workflows.result("dated", WAIT)).steps["echo"]?.result).toEqual(ROW);
    expect((await next.workflows.get("plain")).steps["echo"]?.result).toEqual(ROW.data);
  });
});

it("0.5.0 reads a run until a step returns a date", async () => {
  const storage = await emptyDatabase();
  await using old = await startShop(previous, storage, { workflows: { runsMax: 0 } });
  await using app = await startShop(current, storage, { workflows: { executors } });
  const id = await old.workflows.start([WAITING, { id: "row", dependencies: ["go"] }]);
  await old.workflows.signal(id, "go");
  await app.workflows.result(id, WAIT);
  await expect(old.workflows.get(id)).rejects.toThrow("format 5");
  expect(await old.workflows.list({ ids: [id] })).toMatchObject([{ status: "completed" }]);
});

it("0.5.0 leaves a queued signal with a date to this release", async () => {
  const storage = await emptyDatabase();
  await using first = await startShop(current, storage, { workflows: {} });
  const id = await first.workflows.start([WAITING]);
  await first.stop();
  await using client = await current.connectApp({ name: "shop", storage });
  await client.workflows.signal(id, "go", ROW);

  const state = stateOf(previous, storage);
  const load = vi.spyOn(state, "load");
  const old = previous.workflows(await startNode(previous, "old"), { state, pollMs: 20, drainMs: 0 });
  await eventually(() => expect(load.mock.calls.length).toBeGreaterThan(2));
  expect((await old.get(id)).steps["go"]?.status).toBe("waiting");

  await using app = await startShop(current, storage, { workflows: {} });
  expect((await app.workflows.result(id, WAIT)).steps["go"]?.result).toEqual(ROW);
});

it.for([0, 1_500_000])("steps wait while their executors run 0.5.0, with %i bytes of variables", async (length) => {
  // The frozen release is bundled again, and loads the handoff's validator only through a global `require`.
  vi.stubGlobal("require", createRequire(import.meta.url));
  onTestFinished(() => void vi.unstubAllGlobals());
  const storage = await emptyDatabase();
  await using app = await startShop(current, storage, { workflows: { valueBytesMax: 4_000_000 } });
  await using old = await startShop(previous, storage, {});
  const read = vi.fn<() => void>();
  previous.serveSteps(old.node, { read });
  await previous.workSteps(old.node, { read }, { capabilities: ["gpu"] });
  const id = await app.workflows.start(
    [
      { id: "node", type: "read", node: old.node.path },
      { id: "task", type: "read", needs: ["gpu"] },
    ],
    { variables: { row: ROW, large: "x".repeat(length) } },
  );
  await eventually(async () => {
    const records = (await app.workflows.history(id)).flatMap(({ steps }) => steps);
    const waiting = records.filter(({ reason }) => /cannot read dates|stored its variables/.test(reason ?? ""));
    expect(new Set(waiting.map((record) => record.id))).toEqual(new Set(["node", "task"]));
  });
  await old.stop();
  await current.workSteps(app.node, { read: ({ variables }) => variables["row"] }, { capabilities: ["gpu"] });
  await eventually(async () => expect((await app.workflows.get(id)).steps["task"]?.result).toEqual(ROW));
  expect(read).not.toHaveBeenCalled();
});

it("0.5.0 starts no run for a schedule whose variables have a date", async () => {
  await using data = await dataFolder();
  const storage = `file:${data.path}`;
  await using first = await startShop(current, storage, { workflows: {} });
  await first.schedules.declare("daily", { everyMs: 86_400_000, workflow: [WAITING], variables: ROW });
  await first.stop();
  await using old = await startShop(previous, storage, { workflows: {} });
  old.schedules.runNow("daily").catch(() => {});
  await eventually(async () => expect(JSON.stringify(await old.schedules.get("daily"))).toContain("$types"));
  expect(await old.workflows.list()).toEqual([]);
});
