import { beforeEach, expect, it } from "vitest";
import { PayloadTooLargeError, UnsupportedPayloadError } from "../../../../src/index.js";
import { Fleet, reportsAt } from "../fleet-kit.js";

let fleet: Fleet;
beforeEach(() => void (fleet = new Fleet()));

async function tree() {
  const hq = fleet.node("hq");
  const reports = reportsAt(hq);
  const site = fleet.node("hq.site", { autonomous: true, extend: (node) => node.setReported("before the start") });
  await fleet.run();
  return { hq, site, reports };
}

it("sends the latest state within 100 ms, and does not repeat it", async () => {
  const { site, reports } = await tree();
  const state = { alarms: 1 };
  site.setReported("outdated");
  site.setReported(state);
  state.alarms = 2;
  await fleet.run(100);
  expect(reports).toEqual(["before the start", { alarms: 1 }]);
  site.setReported({ alarms: 1 });
  await fleet.run(30_000);
  expect(reports).toHaveLength(2);
});

it("keeps the state beside plain reports", async () => {
  const { hq, site, reports } = await tree();
  site.report("plain");
  await fleet.run();
  expect([reports.at(-1), hq.child("site")?.reported]).toEqual(["plain", "before the start"]);
});

it("gives the state to a new parent", async () => {
  const { hq } = await tree();
  fleet.host(hq).kill();
  const next = fleet.node("hq");
  await fleet.run();
  expect(next.child("site")?.reported).toBe("before the start");
});

it.each(["stop", "fail"])("sends a state that was set just before a %s", async (end) => {
  const { hq, site } = await tree();
  site.setReported("last");
  if (end === "stop") void site.stop();
  else site.fail("broken");
  await fleet.run(40);
  expect(hq.child("site")?.reported).toBe("last");
});

it("ignores the last state of a process that has been replaced", async () => {
  const { hq, site, reports } = await tree();
  site.onStop("report", () => site.setReported("stopping"));
  fleet.node("hq.site", { autonomous: true }).setReported("new");
  await fleet.settle(site.ended);
  await fleet.run();
  expect([hq.child("site")?.reported, reports.at(-1)]).toEqual(["new", "new"]);
});

it("does not queue large states on a link that stalls", async () => {
  const { hq, site, reports } = await tree();
  const release = fleet.world.network.hold(fleet.host(site).name);
  for (let count = 1; count <= 20; count++) {
    site.setReported({ count, log: "7".repeat(50_000) });
    await fleet.run(100);
  }
  release();
  await fleet.run();
  expect(hq.child("site")?.reported).toMatchObject({ count: 20 });
  expect(reports).toHaveLength(3);
});

it("rejects a state that cannot be sent, and keeps the one before", async () => {
  const { hq, site } = await tree();
  expect(() => site.setReported(() => 1)).toThrow(UnsupportedPayloadError);
  expect(() => site.setReported("7".repeat(2_000_000))).toThrow(PayloadTooLargeError);
  await fleet.run();
  expect(hq.child("site")?.reported).toBe("before the start");
});
