/** Several replicas with different options, on one log in memory and in virtual time. */
import { beforeEach, describe, expect, it } from "vitest";
import { createMachine } from "xstate";
import type { ActorKindOptions } from "../../src/actors/kind/actor-kind.js";
import { logActors } from "../../src/actors/state/log/log-actors.js";
import { actorKind, type App, type AppOptions } from "../../src/app.js";
import { Closers } from "../../src/app/closers.js";
import { resolveAppOptions } from "../../src/app/options/options.js";
import { Replica } from "../../src/app/replica/replica.js";
import type { Log } from "../../src/log/log.js";
import { memoryLog } from "../../src/log/memory-log.js";
import { createNode } from "../../src/create-node.js";
import type { Node } from "../../src/node-api/node.js";
import { pool } from "../../src/nodes/pool.js";
import { clientOf } from "../../src/coordination/client/client.js";
import { hosting } from "../../src/root/hosting.js";
import { SimulatedClock } from "../../src/testing/index.js";
import { memoryTransport } from "../../src/tree/transport/memory.js";
import type { Transport } from "../../src/tree/transport/transport.js";
import { double, recorder, type Warning } from "./shop.js";
import { findings } from "../support/findings.js";

type Options = Omit<AppOptions, "name" | "storage">;

const HOUR_MS = 3_600_000;
/** A disagreement becomes a warning when it has lasted ten minutes. */
const DEPLOY_MS = 601_000;

let clock: SimulatedClock;
let log: Log;
let transport: Transport;
let logger: ReturnType<typeof recorder>["logger"];
let warnings: readonly Warning[];

beforeEach(() => {
  clock = new SimulatedClock();
  log = memoryLog({ clock });
  transport = memoryTransport({ tree: "shop", clock });
  ({ logger, warnings } = recorder());
});

async function settled<Value>(promise: Promise<Value>): Promise<Value> {
  let isSettled = false;
  const note = (): void => void (isSettled = true);
  promise.then(note, note);
  expect(await clock.runUntil(() => isSettled, { withinMs: 120_000 })).toBe(true);
  return promise;
}

async function start(given: Options = {}): Promise<App> {
  const resolved = resolveAppOptions({ ...given, canBeRoot: true, name: "shop", storage: "memory", clock, logger });
  const options = { ...resolved, canBeRoot: given.canBeRoot ?? true, address: { kind: "jetstream" } as const };
  const closers = new Closers(clock, () => {});
  const storage = { transport, log, actors: closers.add(logActors(log)), workflows: undefined };
  const replica = new Replica(options, storage, closers);
  await settled(replica.start(new AbortController().signal));
  return replica;
}

async function stop(app: App): Promise<void> {
  await settled(app.stop());
  await clock.advance(2_000);
}

/** Unlike a root of `startApp`, it records no settings. */
async function startPlainRoot(endedMs: number): Promise<Node> {
  const hosted = hosting(log, { tasks: { endedMs } });
  const root = createNode({ path: "shop", transport, clock, logger, children: [pool("replicas")], ...hosted });
  await settled(root.start());
  return root;
}

/** As after an outage of the storage that outlasts the lease. */
async function replaceLease(app: App): Promise<void> {
  (await clientOf(app.node).lease()).end("the test ends it");
  await clock.advance(15_000);
}

function keeping(tasks: { endedMs?: number; endedMax?: number }): Options {
  return { tasks: double.handler(({ input }) => input), parts: { services: { tasks } } };
}

async function complete(app: App, count: number): Promise<void> {
  for (let done = 0; done < count; done++) await settled(app.tasks.create(double, 1).then(({ result }) => result));
}

async function completed(app: App): Promise<number> {
  return (await settled(app.tasks.stats())).tasks.completed;
}

describe("the limits of the root", () => {
  it("are those of a replica that is not the root, and delete no earlier than the default once it has gone", async () => {
    const web = await start({ tasks: double.handler(({ input }) => input) });
    const worker = await start(keeping({ endedMax: 3, endedMs: 24 * HOUR_MS }));
    await complete(worker, 5);
    expect([web.isRoot, await completed(web)]).toEqual([true, 3]);
    await stop(worker);
    await complete(web, 2);
    expect(await completed(web)).toBe(5);
    const recorded = { status: "ok", found: "parts.services.tasks.endedMs is 86400000 (recorded)" };
    expect(await settled(findings(web.node, "settings"))).toMatchObject([recorded]);
  });

  it("keep tasks that are past the default when a replica without options becomes the root", async () => {
    const worker = await start(keeping({ endedMs: 24 * HOUR_MS }));
    await complete(worker, 2);
    await stop(worker);
    await clock.advance(2 * HOUR_MS);
    const tasks = double.handler(({ input }) => input);
    const web = await start({ tasks });
    await clock.advance(2_000);
    expect(await completed(web)).toBe(2);
  });

  it("follow the root's own replica from its first decision", async () => {
    const before = await start(keeping({ endedMs: 60_000 }));
    await complete(before, 2);
    await stop(before);
    await clock.advance(HOUR_MS);
    const after = await start(keeping({ endedMs: 24 * HOUR_MS }));
    await clock.advance(2_000);
    expect(await completed(after)).toBe(2);
  });

  it("follow the latest start, through a new lease and a new root, until that replica stops", async () => {
    const root = await start();
    const older = await start(keeping({ endedMs: 1_000 }));
    const newer = await start({ ...keeping({ endedMs: HOUR_MS }), canBeRoot: false });
    await complete(newer, 2);
    await replaceLease(newer);
    await replaceLease(older);
    await stop(root);
    expect([older.isRoot, await completed(older)]).toEqual([true, 2]);
    await stop(newer);
    expect(await completed(older)).toBe(0);
  });

  it("include the length of leases", async () => {
    await start();
    const worker = await start({ failoverMs: 60_000 });
    expect((await clientOf(worker.node).lease()).leaseMs).toBe(60_000);
    await clock.advance(DEPLOY_MS);
    expect(warnings).toMatchObject([{ event: "app.settingsDiffer", setting: "failoverMs (for moving actors)" }]);
  });
});

describe("after a root that records nothing", () => {
  it("no default deletes anything for an hour", async () => {
    const root = await startPlainRoot(24 * HOUR_MS);
    const worker = await start({ tasks: double.handler(({ input }) => input), canBeRoot: false });
    await complete(worker, 2);
    await stop(worker);
    await settled(root.stop());
    await clock.advance(2 * HOUR_MS);

    const web = await start();
    await clock.advance(5_000);
    expect(await completed(web)).toBe(2);
    await stop(web);
    await clock.advance(HOUR_MS);
    const later = await start();
    await clock.advance(5_000);
    expect(await completed(later)).toBe(0);
  });

  it("running replicas give their values and schedules in the order of their starts", async () => {
    const root = await startPlainRoot(HOUR_MS);
    const older = await start({ ...keeping({ endedMax: 1 }), ...purging(1), canBeRoot: false });
    await clock.advance(1_000);
    const newer = await start({ ...keeping({ endedMax: 3 }), ...purging(2), canBeRoot: false });
    expect(warnings).toEqual([]);
    await settled(root.stop());
    await start();
    await clock.advance(2_000);
    await complete(older, 5);
    expect([await completed(older), await purgeOf(older)]).toEqual([3, 2]);
    await stop(newer);
    expect(await purgeOf(older)).toBe(1);
  });
});

/** The schedule's interval in days tells its version. */
function purge(days: number): { everyMs: number; task: { type: string; input: string } } {
  return { everyMs: days * 24 * HOUR_MS, task: { type: "purge", input: "secret" } };
}

function purging(days: number): Options {
  return { schedules: { purge: purge(days) } };
}

async function purgeOf(app: App): Promise<number | null> {
  const schedule = await settled(app.schedules.get("purge"));
  return schedule !== null && "everyMs" in schedule.timing ? schedule.timing.everyMs / (24 * HOUR_MS) : null;
}

describe("a schedule", () => {
  it("returns to the running replicas' version when a replica that started later stops", async () => {
    const newer = await start(purging(2));
    const restarted = await start(purging(1));
    await replaceLease(newer);
    expect(await purgeOf(newer)).toBe(1);
    await stop(restarted);
    expect(await purgeOf(newer)).toBe(2);
  });

  it("returns when the replica that stops is the root", async () => {
    const web = await start();
    const newer = await start({ ...purging(2), canBeRoot: false });
    const restarted = await start(purging(1));
    await stop(web);
    expect(restarted.isRoot).toBe(true);
    await settled(restarted.stop());
    await start();
    await clock.advance(2_000);
    expect(await purgeOf(newer)).toBe(2);
  });

  it.each([
    ["a declaration", (app: App): Promise<unknown> => app.schedules.declare("purge", purge(9)), 9],
    ["a declaration of the same", (app: App): Promise<unknown> => app.schedules.declare("purge", purge(2)), 2],
    ["a removal", (app: App): Promise<unknown> => app.schedules.remove("purge"), null],
  ])("keeps %s at run time until the next start of a replica that lists it", async (_, change, expected) => {
    const older = await start(purging(1));
    const newer = await start(purging(2));
    await settled(change(older));
    await replaceLease(newer);
    await stop(newer);
    await replaceLease(older);
    await start();
    expect(await purgeOf(older)).toBe(expected);
    await start(purging(3));
    expect(await purgeOf(older)).toBe(3);
  });

  it("stays paused while its version changes", async () => {
    const older = await start(purging(1));
    await settled(older.schedules.pause("purge"));
    await stop(await start(purging(2)));
    expect([await purgeOf(older), (await settled(older.schedules.get("purge")))?.isPaused]).toEqual([1, true]);
  });
});

describe("the retention", () => {
  it("of runs is that of the latest start, and not the strictest", async () => {
    const older = await start({ workflows: { retention: { endedMs: 1_000 } } });
    const newer = await start({ workflows: { retention: {} } });
    await settled(older.workflows.run([{ id: "wait", sleep: 1 }]));
    await clock.advance(5_000);
    expect(await settled(older.workflows.list())).toHaveLength(1);
    await stop(newer);
    expect(await settled(older.workflows.list())).toEqual([]);
  });

  const machine = createMachine({
    initial: "open",
    states: { open: { on: { close: "closed" } }, closed: { type: "final" } },
  });
  const hostOf = (options: ActorKindOptions): Options => ({ actors: [actorKind("order", machine, options)] });

  it("of actors and their history is that of the latest start, on the shards of every replica", async () => {
    const older = await start(hostOf({ retention: { doneMs: 1_000 }, history: { keepMs: 1_000 } }));
    await start(hostOf({ retention: {}, history: { keepMs: HOUR_MS } }));
    const orders = older.actors.of(actorKind("order", machine));
    const ids = ["a", "b", "c", "d", "e", "f"];
    for (const id of ids) await settled(orders.create(id).then(() => orders.send(id, { type: "close" })));
    await clock.advance(65_000);
    for (const id of ids) expect(await settled(orders.history(id))).toHaveLength(2);
  });
});

it("names each disagreement and the value that applies, in the log and for doctor", async () => {
  const older = await start({ ...purging(1), parts: { services: { tasks: { endedMax: 1 }, ignoreBacklog: true } } });
  const newer = await start({ ...purging(2), parts: { services: { tasks: { endedMax: 2 } } } });
  const [one, two] = [older.node.path, newer.node.path];
  const messages = [
    `parts.services.tasks.endedMax: 2 in ${two}, but 1 in ${one}; 2 applies, because its replica started last`,
    `parts.services.ignoreBacklog: true in ${one}, but none in ${two}; true applies, because the root uses its own`,
    `schedules.purge: version 2 (task purge every 2 days) in ${two}, but version 1 (task purge every 1 day) in ${one}; version 2 (task purge every 2 days) applies, because its replica started last`,
  ].map((text) => `running replicas disagree on ${text}`);
  expect(warnings).toEqual([]);
  await clock.advance(DEPLOY_MS);
  expect(warnings).toMatchObject(messages.map((message) => ({ event: "app.settingsDiffer", message })));
  expect(await settled(findings(older.node, "settings"))).toMatchObject([
    ...messages.map((found) => ({ status: "warn", found })),
    { status: "ok", found: "parts.services.tasks.endedMax is 2" },
  ]);

  await settled(older.schedules.remove("purge"));
  expect((await settled(findings(older.node, "settings")))[2]?.found).toMatch(/none applies, .* at run time$/);
  await stop(newer);
  expect(await settled(findings(older.node, "settings"))).toMatchObject([
    { found: "parts.services.tasks.endedMax is 1" },
  ]);
});

describe("a schedule that no running replica lists", () => {
  function ticking() {
    const ticks: string[] = [];
    const tasks = double.handler(({ id }) => ticks.push(id));
    const listing = (name: string): Options => ({
      schedules: { [name]: { everyMs: 60_000, task: { type: double.name, input: 1 }, missed: "all" } },
    });
    return { tasks, listing, count: (name: string) => ticks.filter((id) => id.startsWith(`${name}@`)).length };
  }

  it("fires none of its overdue ticks under a new root that has renamed it", async () => {
    const { tasks, listing, count } = ticking();
    await stop(await start({ tasks, ...listing("nightly") }));
    await clock.advance(300_000);
    await start({ tasks, ...listing("billing") });
    await clock.advance(120_000);
    expect([count("nightly"), count("billing")]).toEqual([0, 2]);
  });

  it("waits while its replica is away, can be run by hand, and then catches up", async () => {
    const { tasks, listing, count } = ticking();
    const web = await start({ tasks });
    await stop(await start(listing("meter")));
    await clock.advance(180_000);
    expect(count("meter")).toBe(0);
    await settled(web.schedules.runNow("meter"));
    await clock.advance(1_000);
    expect(count("meter")).toBe(1);
    await start(listing("meter"));
    await clock.advance(10_000);
    expect(count("meter")).toBe(4);
  });

  it("goes on through a new lease and a new root", async () => {
    const { tasks, listing, count } = ticking();
    const web = await start({ tasks });
    const worker = await start({ tasks, ...listing("meter") });
    await replaceLease(worker);
    await stop(web);
    await clock.advance(180_000);
    expect(count("meter")).toBe(3);
  });
});
