/** Replicas that are killed, stall or stop, in virtual time. */
import { expect, it } from "vitest";
import { resolveAppOptions } from "../../src/app/options/options.js";
import type { SimulatedHost } from "../../src/testing/index.js";
import { Fleet, IDS, type Process, runTasks, sendEvents } from "./fleet.js";
import { counter, double } from "./shop.js";

/** Creates a task every `gapMs` while a replica stops, and returns the longest time until a result. */
async function longestTaskDuringStop(fleet: Fleet, caller: Process, stopping: Process, gapMs: number): Promise<number> {
  const { clock } = fleet.world;
  const waits: Promise<number>[] = [];
  for (let n = 0; n < 30; n++) {
    const startedMs = clock.now();
    waits.push(caller.app.tasks.create(double, n).then(({ result }) => result.then(() => clock.now() - startedMs)));
    if (n === 10) void stopping.app.stop();
    await fleet.world.run(gapMs);
  }
  return Math.max(...(await fleet.within(10_000, Promise.all(waits))));
}

it("resumes events and new tasks within 1 s after the root's replica is killed", async () => {
  const fleet = new Fleet();
  const [root, caller] = await fleet.startThree();
  await fleet.occupy(caller);
  root.host.kill();
  await fleet.within(1_000, Promise.all([sendEvents(caller), runTasks(caller)]));
  await fleet.world.run(4_000);
  expect(fleet.attempts.filter(({ host, signal }) => host.isAlive && signal.aborted)).toEqual([]);
});

it("moves another killed replica's shards and avoids its worker, but keeps its lock", async () => {
  const fleet = new Fleet();
  const [, caller, victim] = await fleet.startThree();
  await fleet.within(1_000, victim.app.locks.acquire("till"));
  victim.host.kill();
  let isLocked = false;
  void caller.app.locks.acquire("till").then(() => (isLocked = true));
  const killedAtMs = fleet.world.clock.now();
  await fleet.within(5_000, sendEvents(caller));
  await fleet.world.run(killedAtMs + 7_500 - fleet.world.clock.now());
  await fleet.within(500, runTasks(caller));
  expect(isLocked).toBe(false);
  expect(await fleet.world.until(() => isLocked, { withinMs: 5_000 })).toBe(true);
});

it("runs an interrupted task again within 11 s, at each of two kills of the root", async () => {
  const fleet = new Fleet();
  await fleet.occupy((await fleet.startThree())[1]);
  for (let kill = 0; kill < 2; kill++) {
    const root = fleet.roots.at(-1) as SimulatedHost;
    const before = fleet.attempts.length;
    // Only first attempts: after two interruptions a task waits for an empty worker.
    const held = fleet.attempts.slice(0, 3).filter(({ host }) => host === root);
    const hasRunAgain = (id: string): boolean => fleet.attempts.slice(before).some((each) => each.id === id);
    root.kill();
    await fleet.world.run(8_500);
    expect(held.filter(({ id }) => hasRunAgain(id))).toEqual([]);
    expect(await fleet.world.until(() => held.every(({ id }) => hasRunAgain(id)), { withinMs: 2_500 })).toBe(true);
    await fleet.world.run(5_000);
  }
});

it.each([0, 2] as const)("leaves shards and tasks with replica %i while it stalls for 5 s", async (place) => {
  const fleet = new Fleet();
  const three = await fleet.startThree();
  await fleet.occupy(three[1]);
  const shares = async (): Promise<unknown> => (await fleet.within(1_000, three[1].app.actors.kinds()))[0]?.hosts;
  const before = await shares();
  three[place].host.pause();
  await fleet.world.run(5_000);
  three[place].host.resume();
  await fleet.world.run(12_000);
  expect(await shares()).toEqual(before);
  expect(fleet.log.warnings.filter(({ event }) => event?.startsWith("actors."))).toEqual([]);
  expect(fleet.attempts.map(({ signal }) => signal.aborted)).toEqual([false, false, false]);
  await fleet.within(1_000, runTasks(three[1]));
});

it("looks for dead replicas and for votes only while a replica is late", async () => {
  const fleet = new Fleet();
  await fleet.startThree();
  const { lookups } = fleet;
  await fleet.world.run(12_000);
  expect(fleet.lookups).toBe(lookups);
});

it("moves the root once in a rolling deploy, and pauses no call for a second", async () => {
  const fleet = new Fleet();
  const old = await fleet.startThree();
  const fresh: Process[] = [];
  for (const { app } of old) {
    fresh.push(await fleet.start());
    // The newest process is no candidate.
    const caller = fresh.length === 1 ? await fleet.start(false) : (fresh[0] as Process);
    const stopping = app.stop();
    for (let round = 0; round < 4; round++) {
      await fleet.within(1_000, Promise.all([sendEvents(caller), runTasks(caller)]));
      await fleet.world.run(20);
    }
    await fleet.within(1_000, stopping);
  }
  expect(fleet.roots.map(({ name }) => name)).toEqual([old[0].host.name, fresh[0]?.host.name]);
});

it.each([
  ["waits for a new replica that still reads the log, and resigns to it", 1_500, 3],
  ["resigns within 4 s to a replica that has read the log, if the newest has not", 60_000, 2],
])("a stopping root %s", async (_, readMs, next) => {
  const fleet = new Fleet();
  const [root, caller] = await fleet.startThree();
  await fleet.start(true, readMs);
  await fleet.within(4_000, root.app.stop());
  await fleet.within(2_000, runTasks(caller));
  expect(fleet.roots.map(({ name }) => name)).toEqual([root.host.name, fleet.processes[next]?.host.name]);
});

it("leaves spare replicas off the log, also during a failover", async () => {
  const fleet = new Fleet();
  const three = await fleet.startThree();
  const spare = await fleet.startSpare();
  expect([...fleet.followers]).toEqual(three.map(({ host }) => host));
  const { openings } = fleet;
  three[0].host.kill();
  await fleet.within(8_000, runTasks(spare));
  await fleet.world.run(10_000);
  expect(fleet.openings).toBe(openings);
});

it("lets a spare replica take over when the root and both standbys die, whatever the storage says", async () => {
  const fleet = new Fleet();
  const three = await fleet.startThree();
  const spare = await fleet.startSpare();
  for (const { host } of three) host.kill();
  await fleet.within(25_000, runTasks(spare));
  await fleet.world.run(30_000);
  expect([spare.app.isRoot, fleet.roots.length]).toEqual([true, 2]);
});

it("has only the newest spare replica read the log when the root stops, and resigns to it", async () => {
  const fleet = new Fleet();
  const [root] = await fleet.startThree();
  const caller = await fleet.startSpare();
  const newest = await fleet.startSpare();
  const { openings } = fleet;
  expect(await longestTaskDuringStop(fleet, caller, root, 30)).toBeLessThan(400);
  await fleet.world.run(30_000);
  expect(fleet.roots).toEqual([root.host, newest.host]);
  expect(fleet.openings).toBe(openings + 1);
});

// The old root waited for the retries of its notices, and the new one paused for 500 ms after its first notice had failed.
it("delivers the notices that a stopping root leaves behind as soon as the replicas have joined the next", async () => {
  const fleet = new Fleet();
  const [root, caller] = await fleet.startThree();
  expect(await longestTaskDuringStop(fleet, caller, root, 3)).toBeLessThan(400);
});

// The root could not deliver them, so they waited for the replica's next renewal.
it("gives back the tasks that were assigned to a replica just before it began to drain", async () => {
  const fleet = new Fleet();
  const [, caller, stopping] = await fleet.startThree();
  await fleet.within(1_000, Promise.all([1, 2, 3].map(() => caller.app.tasks.create({ type: "slow" }))));
  await fleet.world.run(100);
  expect(await longestTaskDuringStop(fleet, caller, stopping, 1)).toBeLessThan(400);
});

it.each([
  { tasks: 0, withinMs: 5_000 },
  { tasks: 3, withinMs: 10_000 },
])("stops soon without its storage, after its running tasks (case %#)", async ({ tasks, withinMs }) => {
  const fleet = new Fleet();
  const three = await fleet.startThree();
  const { app } = three[1];
  await fleet.within(1_000, Promise.all(Array.from({ length: tasks }, () => app.tasks.create({ type: "slow" }))));
  await fleet.world.run(100);
  fleet.isStorageDown = true;
  for (const { host } of three) host.disconnect();
  await fleet.within(withinMs, app.stop());
  expect(fleet.slowEnds).toEqual(Array.from({ length: tasks }, () => false));
  expect(fleet.log.warnings.filter(({ event }) => event === "app.handoverSkipped")).toHaveLength(1);
});

it("reports only the user's late hook when it stops without its storage", async () => {
  const fleet = new Fleet();
  const three = await fleet.startThree();
  const { app } = three[1];
  app.node.onStop("mine", () => new Promise(() => {}));
  fleet.isStorageDown = true;
  for (const { host } of three) host.disconnect();
  await fleet.within(10_000, app.stop());
  expect(fleet.log.warnings.filter(({ event }) => event === "user.failed")).toMatchObject([{ what: "the hook mine" }]);
  expect(fleet.log.warnings.filter(({ event }) => event === "transport.disconnected")).toHaveLength(three.length);
});

it("does not wait for an abandoned handler when it stops without its storage", async () => {
  const fleet = new Fleet();
  const three = await fleet.startThree();
  const { app } = three[1];
  const hung = { type: "hung", timeoutMs: 100, retry: { maxAttempts: 1 } };
  await fleet.within(1_000, Promise.all(three.map(() => app.tasks.create(hung))));
  await fleet.world.run(6_000);
  fleet.isStorageDown = true;
  for (const { host } of three) host.disconnect();
  await fleet.within(5_000, app.stop());
  expect(fleet.log.warnings.filter(({ event }) => event === "app.handoverSkipped")).toHaveLength(1);
});

it("warns once when the shards of a kind are lost together", async () => {
  const fleet = new Fleet();
  const only = await fleet.start();
  await fleet.within(1_000, Promise.all(IDS.map((id) => only.app.actors.of(counter).create(id))));
  const store = await fleet.actors.open(counter.name, { clock: fleet.world.clock, random: fleet.world.random });
  for (let shard = 0; shard < store.shards; shard++) await store.claim(shard, { signal: new AbortController().signal });
  await fleet.within(5_000, sendEvents(only));
  expect(fleet.log.warnings).toMatchObject([{ event: "actors.shardLost" }]);
});

it("gives a start the time for an election, however long failoverMs is", () => {
  const timeouts = [10_000, 150_000].map(
    (failoverMs) => resolveAppOptions({ name: "shop", storage: "memory", failoverMs }).startTimeoutMs,
  );
  expect(timeouts).toEqual([60_000, 300_000]);
});
