/** Meetings of two copies of an autonomous node that the simulation of fleets has shown to be difficult. */
import { beforeEach, expect, it } from "vitest";
import type { Node } from "../../../../src/index.js";
import { Fleet, type Options } from "../fleet-kit.js";

let fleet: Fleet;
beforeEach(() => void (fleet = new Fleet()));

const site = (options: Options = {}): Node => fleet.node("hq.site", { autonomous: true, ...options });
const living = (...nodes: Node[]): Node[] => nodes.filter((node) => node.health.live);

it("keeps one copy when a paused one reads claims from before the other's grant", async () => {
  const paused = site();
  await fleet.run(10_000);
  fleet.host(paused).pause(20_000);
  const other = site();
  const hq = fleet.node("hq");
  await fleet.run();
  await fleet.settle(hq.stop());
  await fleet.run(40_000);
  expect(living(paused, other).length).toBe(1);
});

it("outlives and outranks a copy that came and went during its pause", async () => {
  const paused = site();
  await fleet.run(10_000);
  fleet.host(paused).pause(10_000);
  const visitor = site();
  await fleet.run();
  fleet.host(visitor).kill();
  await fleet.run(20_000);
  expect([paused.health.live, paused.epoch > visitor.epoch]).toEqual([true, true]);
});

it("keeps one copy when both reach each other, but only the older one reaches the parent", async () => {
  const hq = fleet.node("hq");
  const older = site();
  await fleet.run();
  const newer = site();
  fleet.cut([newer], [hq]);
  await fleet.run(30_000);
  expect([older.health.live, newer.health.live]).toEqual([false, true]);
});

it("raises the survivor's epoch when the stores of both copies gave the same", async () => {
  const options: Options = { epochStore: { next: (_, atLeast) => Math.max(7, atLeast) } };
  const copies = [site(options), site(options)] as const;
  fleet.cut([copies[0]], [copies[1]]);
  await fleet.run(30_000);
  await fleet.heal();
  expect(living(...copies).map(({ epoch }) => Number(epoch))).toEqual([8]);
});

it("outranks an epoch of which it hears while its store is busy", async () => {
  const next = (_: string, atLeast: number): Promise<number> =>
    new Promise((resolve) => void fleet.world.clock.setTimeout(() => resolve(atLeast), 20_000));
  const survivor = site({ epochStore: { next } });
  await fleet.run(30_000);
  for (const epoch of [10, 20]) {
    const visitor = site({ epochStore: { next: () => epoch }, handoverMs: 0 });
    await fleet.run(100);
    fleet.host(visitor).kill();
    await fleet.run(8_000);
  }
  await fleet.run(40_000);
  expect(Number(survivor.epoch)).toBe(21);
});

it("hands over a device that the parent does not know of yet", async () => {
  fleet.node("hq");
  const older = site();
  await fleet.run();
  const device = fleet.node("hq.site.till");
  await fleet.run(20);
  const newer = site();
  await fleet.run();
  expect([await older.ended, device.state, newer.child("till")?.link]).toEqual(["shutdown", "SYNCHRONIZED", "alive"]);
});

it("outranks the copy from which the parent hands the path over", async () => {
  const hq = fleet.node("hq");
  const older = site();
  await fleet.run();
  const newer = site({ epochStore: { next: (_, atLeast) => atLeast } });
  fleet.cut([newer], [hq, older]);
  await fleet.run();
  await fleet.heal();
  expect([await older.ended, newer.epoch > older.epoch]).toEqual(["shutdown", true]);
});
