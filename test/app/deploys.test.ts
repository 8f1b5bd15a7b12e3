/** What the replicas that go on see of a deploy, in virtual time. `test/simulation/upgrades` draws whole programs. */
import { beforeEach, expect, it } from "vitest";
import { assign, createMachine, fromPromise } from "xstate";
import { actorKind, type App, type AppOptions, liveKind } from "../../src/app.js";
import { reply } from "../../src/index.js";
import { SimulatedWorld } from "../../src/testing/index.js";
import { machineOf } from "../actors/three-kinds.js";
import type { Args } from "../actors/asks/kit.js";
import { SOURCES } from "../simulation/upgrades/library.js";
import { Storage } from "../simulation/upgrades/storage.js";
import { sleep } from "../simulation/upgrades/work.js";
import { recorder, type Warning } from "./shop.js";

let world: SimulatedWorld;
let storage: Storage;
let logger: ReturnType<typeof recorder>["logger"];
let warnings: readonly Warning[];

beforeEach(() => {
  world = new SimulatedWorld({ seed: 1 });
  storage = new Storage(SOURCES, world, { storage: "tables", commitMs: 20 });
  ({ logger, warnings } = recorder());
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

function busyWith(promise: () => Promise<unknown>): ReturnType<typeof actorKind> {
  return actorKind("busy", createMachine({ invoke: { src: fromPromise(promise) } }));
}

it("a replica whose stop waits for a promise leaves new tasks to the others", async () => {
  const ranIn: string[] = [];
  const tasksOf = (name: string): NonNullable<AppOptions["tasks"]> => ({ job: () => void ranIn.push(name) });
  const busy = busyWith(() => sleep(world.clock, 6_000));
  const staying = await start("staying", { tasks: tasksOf("staying") });
  const leaving = await start("leaving", { tasks: tasksOf("leaving"), actors: [busy] });
  await settled(leaving.actors.of(busy).create("one"));
  const stopped = leaving.stop();
  await world.run(1_000);
  const created = await settled(Promise.all(Array.from({ length: 6 }, () => staying.tasks.create({ type: "job" }))));
  await settled(Promise.all([...created.map(({ result }) => result), stopped]));
  expect(ranIn).toEqual(created.map(() => "staying"));
});

it("the only worker of a type still runs the task that a promise awaits during the stop", async () => {
  let result: unknown;
  const busy = busyWith(async () => {
    await sleep(world.clock, 2_000);
    result = await (await leaving.tasks.create({ type: "job" })).result;
  });
  await start("staying", { tasks: { other: () => {} } });
  const leaving: App = await start("leaving", { tasks: { job: () => "done" }, actors: [busy] });
  await settled(leaving.actors.of(busy).create("one"));
  await settled(leaving.stop());
  expect(result).toBe("done");
});

it.each([0, 1_000])(
  "a replica runs the steps that its promise awaits if the other one stops %i ms after it",
  async (afterMs) => {
    const results: unknown[] = [];
    const busy = busyWith(async () => {
      await sleep(world.clock, 2_000);
      results.push(await first.workflows.result(await first.workflows.start([{ id: "pack" }])));
    });
    const options = { workflows: { executors: { pack: () => "packed" } }, canBeRoot: false };
    await start("web");
    const first: App = await start("first", { ...options, actors: [busy] });
    const second = await start("second", options);
    await world.run(20_000);
    await settled(first.actors.of(busy).create("one"));
    const stoppedMs = world.clock.now();
    await settled(Promise.all([first.stop(), sleep(world.clock, afterMs).then(() => second.stop())]));
    expect(results).toHaveLength(1);
    expect(world.clock.now() - stoppedMs).toBeLessThan(3_000);
    expect(warnings).toEqual([]);
  },
);

it.each([0, 40, 80, 120, 300])(
  "a new root does not wait for the live actors of a replica that stops %i ms after the old root",
  async (afterMs) => {
    const device = liveKind("device", createMachine({}));
    const root = await start("root");
    const staying = await start("staying");
    const leaving = await start("leaving", { canBeRoot: false });
    await settled(Promise.all([staying, leaving].map((app, place) => app.live.of(device).start(`d${place}`))));
    await settled(root.stop());
    await world.run(afterMs);
    await settled(leaving.stop());
    const calledMs = world.clock.now();
    expect(await settled(staying.live.of(device).get("d1"))).toBeNull();
    expect(world.clock.now() - calledMs).toBeLessThan(1_000);
  },
);

it("a new root does not wait for the live actors of a replica whose stop takes long", async () => {
  const device = liveKind("device", createMachine({}));
  const busy = busyWith(() => sleep(world.clock, 7_000));
  const root = await start("root");
  const staying = await start("staying");
  const leaving = await start("leaving", { canBeRoot: false, actors: [busy] });
  await settled(Promise.all([leaving.live.of(device).start("d1"), leaving.actors.of(busy).create("one")]));
  await settled(root.stop());
  void leaving.stop();
  const calledMs = world.clock.now();
  expect(await settled(staying.live.of(device).get("d1"))).toBeNull();
  expect(world.clock.now() - calledMs).toBeLessThan(2_000);
});

it("a replica whose start fails does not warn of the steps that it has held back", async () => {
  const web = await start("web");
  const id = await settled(web.workflows.start([{ id: "pack" }]));
  const workflows = { executors: { pack: () => "packed" } };
  const aborted = new AbortController();
  world.clock.setTimeout(() => aborted.abort(new Error("given up")), 5_000);
  const children = [{ id: "slow", start: () => new Promise<never>(() => {}) }];
  await expect(start("failing", { workflows, children, signal: aborted.signal })).rejects.toThrow("given up");
  await start("next", { workflows });
  await settled(web.workflows.result(id));
  expect(warnings.filter(({ event }) => event === "handler.leftBehind")).toEqual([]);
  expect(warnings.filter(({ event }) => event === "step.failed")).toEqual([]);
});

it("a deploy that changes a schedule logs no warning", async () => {
  const ticking = (everyMs: number): Partial<AppOptions> => ({
    tasks: { tick: () => {} },
    schedules: { tick: { everyMs, task: { type: "tick" } } },
  });
  const old = await start("old", ticking(3_600_000));
  await start("new", ticking(7_200_000));
  await settled(old.stop());
  await world.run(11 * 60_000);
  expect(warnings).toEqual([]);
});

it.each(["the root", "another replica"])("a live actor answers what it owes when %s stops", async (who) => {
  const keep = assign(({ event }: Args) => ({ kept: [event["replyTo"]] }));
  const answer = reply(({ context }: Args) => context.kept[0] as string, "done");
  const invoke = { src: fromPromise(() => sleep(world.clock, 300)), onDone: { target: "idle", actions: answer } };
  const states = { idle: { on: { work: { target: "busy", actions: keep } } }, busy: { invoke } };
  const device = liveKind("device", machineOf({ context: { kept: [] }, initial: "idle", states }));
  const [first, second] = [await start("first"), await start("second")];
  const [leaving, staying] = who === "the root" ? [first, second] : [second, first];
  await settled(leaving.live.of(device).start("one"));
  const asked = staying.live.of(device).ask("one", { type: "work" } as never);
  await settled(leaving.live.of(device).until("one", "busy"));
  const [outcome] = await settled(Promise.all([asked, leaving.stop()]));
  expect(outcome).toBe("done");
  expect(warnings).toEqual([]);
});
