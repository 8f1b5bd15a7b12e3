/** What workflows see of a deploy, in virtual time. */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { beforeEach, describe, expect, it } from "vitest";
import { createMachine, fromPromise } from "xstate";
import { actorKind, type App, type AppOptions, operation, workflow } from "../../src/app.js";
import { memoryLog, type Node, pool } from "../../src/index.js";
import { hosting } from "../../src/services.js";
import { SimulatedWorld } from "../../src/testing/index.js";
import { type Executors, serveSteps, workflows } from "../../src/workflows.js";
import { recorder, type Warning } from "../app/shop.js";
import { hostedTree } from "../coordination/kit.js";
import { SOURCES } from "../simulation/upgrades/library.js";
import { Storage } from "../simulation/upgrades/storage.js";
import { sleep } from "../simulation/upgrades/work.js";
import { World } from "../tree/node/kit.js";

let world: SimulatedWorld;
let storage: Storage;
let logger: ReturnType<typeof recorder>["logger"];
let warnings: readonly Warning[];
/** The ids of the steps, as they began. */
let begun: string[];

beforeEach(() => {
  world = new SimulatedWorld({ seed: 1 });
  storage = new Storage(SOURCES, world, { storage: "tables", commitMs: 20 });
  ({ logger, warnings } = recorder());
  begun = [];
});

async function settled<Value>(promise: Promise<Value>): Promise<Value> {
  let isSettled = false;
  const note = (): void => void (isSettled = true);
  promise.then(note, note);
  expect(await world.until(() => isSettled, { withinMs: 120_000 })).toBe(true);
  return promise;
}

function start(name: string, options: Partial<AppOptions> = {}): Promise<App> {
  return settled(storage.startApp(world.network.host(name), { ...options, logger }));
}

/** Starts the replica `leaving`, with an actor whose promise its stop waits for. */
async function startBusy(options: Partial<AppOptions>, promise: () => Promise<unknown>): Promise<App> {
  const busy = actorKind("busy", createMachine({ invoke: { src: fromPromise(promise) } }));
  const app = await start("leaving", { ...options, actors: [busy] });
  await settled(app.actors.of(busy).create("one"));
  return app;
}

describe("steps", () => {
  const executors: Executors = {
    work: ({ stepId, input }) => {
      begun.push(stepId);
      return sleep(world.clock, Number(input));
    },
  };
  const MEMBER = "shop.pool.one";
  const working = { workflows: { executors } };
  const TWO_STEPS = [
    { id: "pack", type: "work", input: 6_000 },
    { id: "ship", type: "work", input: 7_000, dependencies: ["pack"] },
  ];

  it.each([
    { isRoot: false, promiseMs: 0, successor: "before" },
    { isRoot: true, promiseMs: 0, successor: "before" },
    { isRoot: true, promiseMs: 0, successor: "during" },
    { isRoot: false, promiseMs: 7_000, successor: "before" },
    { isRoot: true, promiseMs: 7_000, successor: "before" },
    { isRoot: false, promiseMs: 7_000, successor: "during" },
    { isRoot: true, promiseMs: 7_000, successor: "during" },
  ])("run once although their replica stops: %o", async ({ isRoot, promiseMs, successor }) => {
    if (!isRoot) await start("root");
    const leaving = await startBusy(working, () => sleep(world.clock, promiseMs));
    const id = await settled(leaving.workflows.start(TWO_STEPS));
    const early = successor === "before" ? await start("next", working) : null;
    await world.run(500);
    const stopped = leaving.stop();
    await world.run(1_000);
    const next = early ?? (await start("next", working));
    await settled(Promise.all([stopped, next.workflows.result(id)]));
    expect(begun).toEqual(["pack", "ship"]);
    expect(warnings).toEqual([]);
  });

  it.each([
    { others: "has other executors", options: { executors: { other: () => null } } },
    { others: "executes no runs", options: { executors, runsMax: 0 } },
    { others: "has the same executors", options: { executors } },
  ])("run for a promise that awaits them during a stop, if the other replica $others", async ({ options }) => {
    let status = "";
    await start("staying", { workflows: options });
    const leaving: App = await startBusy(working, async () => {
      await sleep(world.clock, 2_000);
      ({ status } = await leaving.workflows.run([{ id: "pack", type: "work", input: 100 }]));
    });
    await settled(leaving.stop());
    expect(status).toBe("completed");
  });

  it.each([{}, { timeoutMs: 4_000 }])("run once although the node that serves them is replaced: %o", async (limit) => {
    const { world: tree, a, b } = await hostedTree();
    const served: Executors = {
      work: ({ stepId }) => {
        begun.push(stepId);
        return sleep(tree.clock, 3_000);
      },
    };
    serveSteps(b, served);
    const run = (id: string): Promise<unknown> => workflows(a).run([{ id, type: "work", node: "shop.b", ...limit }]);
    const runs = [run("before")];
    await tree.until(() => begun.length > 0);
    const stopped = b.stop();
    runs.push(run("during"));
    await tree.settle(stopped);
    runs.push(run("after"));
    await tree.run(4_500);
    const next = tree.node({ path: "shop.b" });
    serveSteps(next, served);
    await tree.up(next);
    await tree.settle(Promise.all(runs));
    expect(begun.toSorted()).toEqual(["after", "before", "during"]);
  });

  it.each([
    { server: "shop", path: "shop" },
    { server: "shop.a", path: "shop.a" },
    { server: "shop.b", path: "shop.b" },
    { server: MEMBER, path: "shop.pool" },
    { server: MEMBER, path: MEMBER },
  ])("do not time out for their wait at a node that stops: %o", async ({ server, path }) => {
    const tree = new World();
    const shop = tree.node({ path: "shop", children: [pool("pool")], ...hosting(memoryLog()), concurrency: 1 });
    const children = ["shop.a", "shop.b", MEMBER].map((each) => tree.node({ path: each, concurrency: 1 }));
    const serving = children.find((child) => child.path === server) ?? shop;
    const ended: boolean[] = [];
    serveSteps(serving, { work: ({ signal }) => sleep(tree.clock, 3_000).then(() => ended.push(signal.aborted)) });
    await tree.settle(shop.start());
    await tree.up(shop, ...children);
    const steps = ["first", "second"].map((id) => ({ id, type: "work", node: path, timeoutMs: 4_000 }));
    await tree.settle(workflows(children[0] as Node).start(steps));
    await tree.run(3_500);
    await tree.settle(serving.stop());
    expect(ended).toEqual([false, false]);
  });
});

describe("a signal from a process without its schema", () => {
  const validate = (value: unknown): StandardSchemaV1.Result<string> =>
    typeof value === "string" ? { value: `${value}!` } : { issues: [{ message: "needs a name" }] };
  const approval: StandardSchemaV1<unknown, string> = { "~standard": { version: 1, vendor: "test", validate } };
  const review = workflow("review", operation<void, void>()).signal("approve", "approved", approval).build();
  const declaring = { workflows: { definitions: [review] } };

  it.each([
    { afterMs: 0, successor: "before" },
    { afterMs: 40, successor: "before" },
    { afterMs: 0, successor: "after" },
    { afterMs: 40, successor: "after" },
    { afterMs: 1_000, successor: "after" },
  ])("is checked while the replica with the schema is replaced: %o", async ({ afterMs, successor }) => {
    const web = await start("web");
    const leaving = await start("leaving", declaring);
    const id = await settled(web.workflows.start("review"));
    if (successor === "before") await start("next", declaring);
    const stopped = leaving.stop();
    await world.run(afterMs);
    const sent = web.workflows.signal(id, "approved", "ada").catch((error: unknown) => error);
    await settled(stopped);
    await world.run(4_000);
    if (successor === "after") await start("next", declaring);
    expect(await settled(sent)).toBeUndefined();
    expect((await settled(web.workflows.result(id))).steps["approve"]?.result).toBe("ada!");
    expect(warnings).toEqual([]);
  });

  it("stays queued, and is not reported as delayed, until the successor has started", async () => {
    const web = await start("web", { workflows: {} });
    const leaving = await start("leaving", declaring);
    const id = await settled(web.workflows.start("review"));
    await settled(leaving.stop());
    const transaction = storage.signals.begin();
    await settled(web.workflows.signal(id, "approved", "ada", { transaction }));
    storage.signals.commit(transaction);
    await world.run(4_000);
    await start("next", declaring);
    expect((await settled(web.workflows.result(id))).steps["approve"]?.result).toBe("ada!");
    expect(warnings).toEqual([]);
  });

  it("fails if no successor comes", async () => {
    const web = await start("web");
    const leaving = await start("leaving", declaring);
    const id = await settled(web.workflows.start("review"));
    await settled(leaving.stop());
    await expect(settled(web.workflows.signal(id, "approved", "ada"))).rejects.toThrow("no process that defines");
  });

  it("is checked by a successor at the same path that defines the workflow after its start", async () => {
    const { world: tree, a, b } = await hostedTree();
    await tree.settle(workflows(b).define(review));
    const id = await tree.settle(workflows(a, { runsMax: 0 }).start("review"));
    b.onStop("slow", () => sleep(tree.clock, 500));
    const stopped = b.stop();
    const sent = workflows(a)
      .signal(id, "approved", 42)
      .catch((error: unknown) => error);
    await tree.settle(stopped);
    const next = tree.node({ path: "shop.b" });
    await tree.up(next);
    await tree.run(500);
    await tree.settle(workflows(next).define(review));
    expect(await tree.settle(sent)).toMatchObject({ code: "INVALID_OPTION" });
  });
});
