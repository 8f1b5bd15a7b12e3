/** The broadcasts of a site under rules: in either order of the starts, in order, and within a bound. */
import { expect, it } from "vitest";
import { type AnyEventObject, createMachine } from "xstate";
import { roomOf } from "../../../src/actors/live/live.js";
import { liveKind, sendToRoom } from "../../../src/app.js";
import { machineAt, type PassingCall } from "../../../src/index.js";
import { range } from "../../actors/cluster/kit.js";
import { note, receivers, sender } from "../../actors/sending/kit.js";
import { Shop } from "./shop.js";

const NO_CALLERS = { authorize: () => false };

async function start(ofRoot: object, ofSite: object) {
  const shop = new Shop(ofRoot);
  const { heard, live } = receivers();
  const app = await shop.replica("home");
  const site = await shop.node("site", { machine: sender(sendToRoom(live, "hall", note)), ...ofSite });
  const join = (kind: typeof live = live) =>
    shop.settle(
      app.live
        .of(kind)
        .start("x")
        .then((member) => member.join("hall")),
    );
  const send = (n: unknown) => shop.settle(machineAt(site, site.path).send({ type: "go", n }));
  const broadcast = async (...all: readonly unknown[]): Promise<void> => {
    for (const n of all) await send(n);
    await shop.world.run(4_000);
  };
  return { shop, site, live, heard: heard.live, join, send, broadcast };
}

it.each(["site", "replica"])("obeys a root's rule that denies the site, if the %s uses rooms first", async (first) => {
  const { shop, heard, join, broadcast } = await start(
    { authorize: ({ caller }: PassingCall) => caller !== "shop.site" },
    {},
  );
  if (first === "site") await broadcast("to nobody");
  await join();
  await broadcast(1);
  expect(heard).toEqual([]);
  expect(String(shop.logged("live.broadcastLost")[0]?.["err"])).toContain("shop does not let shop.site call");
});

it.each(["site", "replica"])("passes the site's own rule in order, if the %s uses rooms first", async (first) => {
  const { shop, heard, join, broadcast } = await start({}, NO_CALLERS);
  if (first === "site") await broadcast("to nobody");
  await join();
  await broadcast(...range(200));
  expect(heard).toEqual(range(200));
  expect(shop.logged("live.broadcastLost")).toEqual([]);
});

it("counts each lost broadcast of a confined site", async () => {
  const { shop, heard, join, broadcast } = await start({ confine: () => ({}) }, {});
  await join();
  await broadcast(1, 2, 3);
  await shop.world.run(60_000);
  expect(heard).toEqual([]);
  const lost = { path: "shop.site", err: { code: "FORBIDDEN" } };
  expect(shop.logged("live.broadcastLost")).toMatchObject([
    { ...lost, count: 1 },
    { ...lost, count: 2 },
  ]);
});

it("passes a root's rule that keeps only the replicas from calling the site", async () => {
  const { heard, join, broadcast } = await start({ authorize: ({ path }: PassingCall) => path !== "shop.site" }, {});
  await broadcast("to nobody");
  await join();
  await broadcast(1);
  expect(heard).toEqual([1]);
});

it("does not wait for the root while no replica uses rooms", async () => {
  const { shop, site, live, broadcast } = await start({}, {});
  await broadcast("to nobody");
  shop.world.network.setFaults({ minDelayMs: 400, maxDelayMs: 400 });
  const fromMs = shop.world.clock.now();
  await shop.settle(roomOf(site, live, "hall").broadcast({ type: "note" }));
  expect(shop.world.clock.now() - fromMs).toBeLessThan(400);
});

it("loses no broadcast on a slow line once it knows a replica", async () => {
  const { shop, heard, join, broadcast } = await start({}, NO_CALLERS);
  await broadcast("to nobody");
  await join();
  shop.world.network.setFaults({ minDelayMs: 1_100, maxDelayMs: 1_100 });
  await broadcast(1);
  await shop.world.run(10_000);
  expect(heard).toEqual([1]);
});

it("reports a gap to the members when its feed begins after a lost broadcast", async () => {
  let isOpen = false;
  const { shop, join, broadcast } = await start({ authorize: () => isOpen }, {});
  const events: string[] = [];
  const record = ({ event }: { readonly event: AnyEventObject }): void => void events.push(event.type);
  const kind = liveKind("recorder", createMachine({ on: { "*": { actions: record } } }));
  await join(kind);
  await broadcast("lost");
  isOpen = true;
  await shop.world.run(10_000);
  expect(events).toEqual(["room.gap"]);
});

it("follows a root's rule that changes", async () => {
  let isOpen = true;
  const { shop, heard, join, broadcast } = await start(
    { authorize: ({ caller }: PassingCall) => isOpen || caller !== "shop.site" },
    {},
  );
  await join();
  for (const n of range(3)) {
    isOpen = n !== 1;
    await shop.world.run(10_000);
    await broadcast(n);
  }
  expect(heard).toEqual([0, 2]);
});

it("keeps the order when the site's rule begins to admit the replicas", async () => {
  let isOpen = false;
  const { shop, heard, join, send, broadcast } = await start({}, { authorize: () => isOpen });
  await join();
  await broadcast(0);
  shop.world.network.setFaults({ minDelayMs: 20, maxDelayMs: 20 });
  isOpen = true;
  for (const n of range(100)) await send(n + 1).then(() => shop.world.run(10));
  await broadcast();
  expect(heard).toEqual(range(101));
});

it("delivers the last broadcasts of a site that stops", async () => {
  const { shop, site, heard, join, send, broadcast } = await start({}, NO_CALLERS);
  await join();
  await broadcast(0);
  shop.world.network.setFaults({ minDelayMs: 20, maxDelayMs: 20 });
  for (const n of [1, 2, 3]) await send(n);
  await shop.settle(site.stop());
  expect(heard).toEqual([0, 1, 2, 3]);
});

it("rejects the broadcasts beyond 16 MiB that wait for a replica", async () => {
  const { shop, site, live, heard, join, broadcast } = await start({}, NO_CALLERS);
  await join();
  await broadcast(0);
  const event = { type: "note", n: 1, padding: new Uint8Array(2 ** 18) };
  const sent = range(70).map(() => roomOf(site, live, "hall").broadcast(event));
  const outcomes = await shop.settle(Promise.allSettled(sent));
  const rejected = outcomes.filter(({ status }) => status === "rejected");
  expect(rejected).toMatchObject(range(6).map(() => ({ reason: { code: "ACTOR_OVERLOADED" } })));
  expect(heard).toHaveLength(1 + 64);
});
