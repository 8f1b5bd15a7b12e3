/** Orchestrators of earlier releases and of this one on one state, as during a deploy. */
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { createNode, memoryLog, memoryTransport } from "../../src/index.js";
import { hosting } from "../../src/services.js";
import * as current from "../../src/workflows.js";
import type { Release } from "../compat/entry-points.js";
import { loadRelease, PREVIOUS } from "../compat/releases.js";
import { findPostgres, startPostgres } from "../support/postgres.js";

const review = [{ id: "review", workflow: [{ id: "approve", signal: "approval" }] }];

let previous: Release;
let connectionString: string;
let schemas = 0;

beforeAll(async () => {
  previous = await loadRelease("fb408a5");
  const postgres = await startPostgres(await findPostgres());
  ({ connectionString } = postgres);
  return () => postgres[Symbol.asyncDispose]();
});

describe.each(["PostgreSQL", "the store"])("on %s", (kind) => {
  async function deploy() {
    const [transport, schema, errors] = [memoryTransport(), `mixed${++schemas}`, [] as unknown[]];
    const root = createNode({ path: "shop", transport, ...hosting(memoryLog()) });
    await root.start();
    onTestFinished(() => root.stop());
    const start = async (
      release: Pick<Release, "workflows" | "postgresState">,
      id: string,
      options: current.WorkflowsOptions,
    ) => {
      const node = createNode({ path: `shop.${id}`, transport });
      await node.start();
      const state = kind === "PostgreSQL" ? release.postgresState({ connectionString, schema }) : undefined;
      onTestFinished(() => node.stop().then(() => state?.close()));
      return release.workflows(node, {
        ...(state && { state }),
        pollMs: 20,
        onError: (error) => errors.push(error),
        ...options,
      });
    };
    return { start, errors };
  }

  it("release fb408a5 continues the runs that this one has queued or parked", async () => {
    const { start, errors } = await deploy();
    const newer = await start(current, "newer", {});
    const ids = [await newer.start(review), await newer.start([{ id: "rare" }])];
    for (const id of ids) await expect.poll(() => newer.get(id)).toMatchObject({ isParked: true });
    await newer.close();
    const api = await start(current, "api", { runsMax: 0 });
    ids.push(await api.start([{ id: "rare" }]));
    const older = await start(previous, "older", { executors: { rare: () => 1 } });
    await older.signal((await older.list({ waitsFor: "signal:approval" }))[0]?.id ?? "", "approval");
    await Promise.all(ids.map((id) => older.result(id)));
    expect(errors).toEqual([]);
  });

  // Release 0.6.0 (60b15800) stores no rank and no ancestry.
  it.each([PREVIOUS, "b4eaf577", "e6e273f1", "cc7d8752", "e67a37e7", "60b15800"])(
    "release %s and this one continue each other's queued children",
    async (name) => {
      const { start, errors } = await deploy();
      const older = await start(await loadRelease(name), "older", { runsMax: 1, executors: { a: () => 1 } });
      const newer = await start(current, "newer", { runsMax: 1, executors: { b: () => 2 } });
      const order = current.sequential("a", { id: "child", workflow: current.sequential("b", "a") }, "b");
      const runs = await Promise.all([older, newer, older, newer].map((flows) => flows.run(order)));
      expect([runs.map(({ output }) => output["b"]), errors]).toEqual([[2, 2, 2, 2], []]);
    },
  );

  it("release fb408a5 neither takes runs nor finds definitions that it cannot run", async () => {
    const { start, errors } = await deploy();
    const older = await start(previous, "older", { executors: { a: () => "older" } });
    await older.define({ name: "order", steps: [{ id: "a" }] });
    const api = await start(current, "api", { runsMax: 0 });
    await api.define({ name: "order", steps: current.sequential({ id: "nap", sleep: 1 }, { id: "b" }) });
    const id = await api.start("order");
    for (const _ of ["first", "second"])
      expect((await api.result(await api.start([{ id: "a" }]))).output).toEqual({ a: "older" });
    expect((await older.run("order")).output).toEqual({ a: "older" });
    await start(current, "newer", { executors: { b: () => "newer" } });
    expect([(await api.result(id)).output, errors]).toEqual([{ b: "newer" }, []]);
  });
});
