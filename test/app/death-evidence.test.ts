/** What each kind of evidence moves, in virtual time. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { liveKind } from "../../src/actors/live/declare-kind.js";
import { hostStatus } from "../../src/coordination/client/host-status.js";
import { Fleet, runTasks, sendEvents } from "./fleet.js";

const session = liveKind("session", createMachine({}));

it.each([0, 1] as const)("answers replica %i's calls in flight within 1 s of a standby's kill", async (place) => {
  const fleet = new Fleet();
  const three = await fleet.startThree();
  await fleet.within(1_000, Promise.all(three.map(sendEvents)));
  three[2].host.kill();
  // The other survivor calls first, and so has its verdict first.
  const earlier = sendEvents(three[place === 0 ? 1 : 0]);
  await fleet.world.run(300);
  await expect(fleet.within(700, Promise.all([earlier, sendEvents(three[place])]))).resolves.toHaveLength(2);
});

it("replaces a living root whose connections have closed, and leaves it its lock and task", async () => {
  const fleet = new Fleet();
  const [root, caller] = await fleet.startThree();
  await fleet.occupy(caller);
  const lock = await fleet.within(1_000, root.app.locks.acquire("till"));
  fleet.evidence.set(root.host, "closed");
  root.host.pause(3_000);
  await fleet.within(1_500, Promise.all([sendEvents(caller), runTasks(caller)]));
  expect(await fleet.within(100, hostStatus(caller.app.node))).toMatchObject({ isSure: false, isTakingOver: true });
  fleet.evidence.clear();
  await fleet.world.run(15_000);
  expect(await fleet.within(100, hostStatus(caller.app.node))).toMatchObject({ isSure: true });
  expect([lock.isHeld, fleet.attempts.length]).toEqual([true, 3]);
});

it.each([0, 2] as const)("reports the live actors of replica %i as gone once its exit is proved", async (place) => {
  const fleet = new Fleet();
  const three = await fleet.startThree();
  const { app, host } = three[place];
  await fleet.within(1_000, app.live.of(session).start("ann"));
  host.kill();
  fleet.evidence.set(host, "exited");
  expect(await fleet.within(3_000, three[1].app.live.of(session).get("ann"))).toBeNull();
});

it("keeps the live actors of a living root that was replaced for its closed connections", async () => {
  const fleet = new Fleet();
  const [root, caller] = await fleet.startThree();
  await fleet.within(1_000, root.app.live.of(session).start("ann"));
  fleet.evidence.set(root.host, "closed");
  root.host.pause(6_500);
  expect(await fleet.within(10_000, caller.app.live.of(session).get("ann"))).not.toBeNull();
});

it("moves nothing of a replica that answers pings", async () => {
  const fleet = new Fleet();
  const [root, , standby] = await fleet.startThree();
  fleet.evidence.set(root.host, "closed").set(standby.host, "closed");
  await fleet.start();
  await fleet.world.run(5_000);
  expect([fleet.roots.length, fleet.log.warnings]).toEqual([1, []]);
});

it("moves a frozen root's actors and lock after one lease, which includes the election", async () => {
  const fleet = new Fleet();
  const [root, caller] = await fleet.startThree();
  const lock = await fleet.within(1_000, root.app.locks.acquire("till"));
  root.host.pause();
  const wasHeld = caller.app.locks.acquire("till").then(() => lock.isHeld);
  await fleet.within(11_000, Promise.all([sendEvents(caller), wasHeld]));
  expect(await wasHeld).toBe(false);
});

it.each([0, 2] as const)("moves the lock and task of replica %i as soon as its exit is proved", async (place) => {
  const fleet = new Fleet();
  const three = await fleet.startThree();
  const { app, host } = three[place];
  await fleet.occupy(three[1]);
  await fleet.within(1_000, app.locks.acquire("till"));
  host.kill();
  fleet.evidence.set(host, "exited");
  await fleet.within(1_000, Promise.all([sendEvents(three[1]), three[1].app.locks.acquire("till")]));
  expect(await fleet.world.until(() => fleet.attempts.length === 4, { withinMs: 200 })).toBe(true);
});
