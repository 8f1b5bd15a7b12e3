/** Autonomous nodes, documents and reported state in trees that also have nodes of 0.6.0. */
import { beforeEach, expect, test } from "vitest";
import type { createNode } from "../../src/index.js";
import { loadPackedRelease } from "../simulation/packed-release.js";
import { documentsOf, Fleet, reportsAt } from "../tree/node/fleet-kit.js";

const OLD = { create: (await loadPackedRelease<{ createNode: typeof createNode }>("60b15800")).createNode };

let fleet: Fleet;
beforeEach(() => void (fleet = new Fleet()));

test("a site boots alone with an old child, and joins an old parent, which sees its state as a report", async () => {
  const site = fleet.node("hq.site", { autonomous: true, children: [fleet.child("pump")] });
  fleet.node("hq.site.till", { commands: { ping: () => "pong" } }, OLD);
  site.setReported("cold");
  await fleet.run(30_000);
  expect(await fleet.settle(site.command("till", "ping"))).toBe("pong");
  const hq = fleet.node("hq", {}, OLD);
  const reports = reportsAt(hq);
  hq.synchronize("prices");
  await fleet.run();
  expect(await fleet.settle(hq.command("site.till", "ping"))).toBe("pong");
  expect([reports, site.synced?.document, fleet.starts]).toEqual([["cold"], "prices", ["hq.site.pump"]]);
  await fleet.settle(hq.shutdownTree());
  expect(await fleet.settle(site.ended)).toBe("shutdown");
});

test("one of two copies survives between an old parent and old children", async () => {
  const hq = fleet.node("hq", {}, OLD);
  const older = [fleet.node("hq.site", { autonomous: true }), fleet.node("hq.site.a", {}, OLD)] as const;
  await fleet.run();
  const copy = fleet.node("hq.site", { autonomous: true }, { skewMs: -3_600_000 });
  fleet.cut(older, [hq, copy, fleet.node("hq.site.b", {}, OLD)]);
  await fleet.run(30_000);
  await fleet.heal();
  expect([older[0].health.live, copy.state, copy.status.available]).toEqual([false, "SYNCHRONIZED", 3]);
});

test("an old child gets its own document, and serves a minSyncVersion that has not changed it", async () => {
  const hq = fleet.node("hq");
  const got = documentsOf(fleet.node("hq.old", { commands: { ping: () => "pong" } }, OLD));
  fleet.node("hq.new");
  hq.synchronize((id) => id);
  await fleet.run();
  const minSyncVersion = hq.synchronize((id) => id);
  expect(await fleet.settle(hq.command("old", "ping", null, { minSyncVersion }))).toBe("pong");
  expect(new Set(got)).toEqual(new Set(["old"]));
});
