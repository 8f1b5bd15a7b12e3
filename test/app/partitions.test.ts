/** Replicas that are cut off from each other, in virtual time. The cuts last while the majority is judged. */
import { expect, it } from "vitest";
import { Fleet, type Process, runTasks, sendEvents } from "./fleet.js";

function cut(fleet: Fleet, from: readonly Process[], to: readonly Process[]): void {
  fleet.world.network.cut(namesOf(from), namesOf(to));
}

function split(fleet: Fleet, some: readonly Process[], others: readonly Process[]): void {
  fleet.world.network.partition(namesOf(some), namesOf(others));
}

function namesOf(processes: readonly Process[]): string[] {
  return processes.map(({ host }) => host.name);
}

function logged(fleet: Fleet, name: string): number {
  return fleet.log.warnings.filter(({ event }) => event === name).length;
}

function expectService(fleet: Fleet, caller: Process): Promise<unknown> {
  return fleet.within(3_000, Promise.all([sendEvents(caller), runTasks(caller)]));
}

it.each(["to and from", "to", "from"])("serves and keeps locks while messages %s the root are lost", async (way) => {
  const fleet = new Fleet();
  const [root, ...majority] = await fleet.startThree();
  const held = await fleet.within(1_000, majority[1].app.locks.acquire("till"));
  if (way !== "from") cut(fleet, majority, [root]);
  if (way !== "to") cut(fleet, [root], majority);
  await fleet.world.run(20_000);
  await expectService(fleet, majority[1]);
  expect(held.isHeld).toBe(true);
  expect(fleet.processes.map(({ app }) => app.health.ready)).toEqual([false, true, true]);
  expect(root.app.health.why).toMatch(/no root|parent/);
  expect([logged(fleet, "app.resigned"), logged(fleet, "app.rootMissing")]).toEqual([1, 1]);
  fleet.world.network.heal();
  expect(await fleet.world.until(() => root.app.health.ready, { withinMs: 6_000 })).toBe(true);
  await expectService(fleet, root);
  expect(fleet.roots).toHaveLength(2);
});

it("leaves the election to the majority's only candidate, although it rests and reads the log slowly", async () => {
  const fleet = new Fleet();
  const minority = [await fleet.start(), await fleet.start()];
  const candidate = await fleet.start(true, 2_000);
  fleet.spares.add(candidate.host);
  const majority = [candidate, await fleet.start(false), await fleet.start(false)];
  await fleet.world.run(2_000);
  split(fleet, minority, majority);
  await fleet.world.run(14_000);
  await fleet.within(3_000, runTasks(candidate));
  expect(fleet.roots.slice(1).map(({ name }) => name)).toEqual(namesOf([candidate]));
  expect(fleet.processes.map(({ app }) => app.health.ready)).toEqual([false, false, true, true, true]);
});

it("keeps the root, and is not ready, while only one replica's messages are lost", async () => {
  const fleet = new Fleet();
  const [root, other, mute] = await fleet.startThree();
  cut(fleet, [mute], [root, other]);
  await fleet.world.run(8_000);
  expect(mute.app.health).toMatchObject({ live: true, ready: false, why: expect.stringContaining("no root") });
  await fleet.world.run(7_000);
  await expectService(fleet, other);
  expect([fleet.roots.length, logged(fleet, "app.rootMissing")]).toEqual([1, 1]);
});

it("keeps a root that was voted out during its stall", async () => {
  const fleet = new Fleet();
  const root = await fleet.start();
  const others = [await fleet.start(), await fleet.start()];
  await fleet.world.run(6_000);
  for (const { host } of others) fleet.withoutLog.add(host);
  root.host.pause();
  await fleet.world.run(5_000);
  expect(fleet.rootless.size).toBe(2);
  root.host.resume();
  await fleet.world.run(6_000);
  expect([root.app.isRoot, logged(fleet, "app.resigned")]).toEqual([true, 0]);
});

it("is not ready while it is a root without the storage and without the other replicas", async () => {
  const fleet = new Fleet();
  const [root, ...majority] = await fleet.startThree();
  fleet.withoutLog.add(root.host);
  split(fleet, [root], majority);
  await fleet.world.run(18_000);
  await expectService(fleet, majority[0]);
  expect([root.app.isRoot, root.app.health.ready, logged(fleet, "user.failed")]).toEqual([false, false, 0]);
});

it("resigns when it is cut off, although its transport keeps trying other servers", async () => {
  const fleet = new Fleet();
  const [root, ...majority] = await fleet.startThree();
  fleet.withoutLog.add(root.host);
  split(fleet, [root], majority);
  for (let move = 0; move < 4; move++) {
    await fleet.world.run(3_000);
    root.host.disconnect();
    await fleet.world.run(1_000);
    root.host.reconnect();
  }
  await fleet.world.run(1_000);
  expect([root.app.isRoot, root.app.health.ready]).toEqual([false, false]);
});

it("keeps the root and stays ready in an outage of the storage alone", async () => {
  const fleet = new Fleet();
  const three = await fleet.startThree();
  for (const { host } of three) fleet.withoutLog.add(host);
  await fleet.world.run(15_000);
  expect(three.map(({ app }) => app.health.ready)).toEqual([true, true, true]);
  expect(logged(fleet, "app.resigned")).toBe(0);
});
