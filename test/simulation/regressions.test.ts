/** What seeds have broken. Each test opens with the failure that it pins. */
import { expect, it } from "vitest";
import { createNode } from "../../src/index.js";
import { simulate, SimulatedWorld } from "../../src/testing/index.js";

it("a command that waited for a handler slot, given for a document, ran under another parent without it", async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const documents: unknown[] = [];
  world.process("shop", (here) => createNode({ path: "shop", ...here, children: [{ id: "orders" }] }));
  const orders = world.process("orders", (here) => {
    const hold = (): Promise<void> => new Promise((resolve) => void here.clock.setTimeout(resolve, 5_000));
    const note = (): void => void documents.push(orders.synced);
    return createNode({ path: "shop.orders", ...here, concurrency: 1, commands: { hold, note } });
  });
  const isWhole = (): boolean => world.node("shop").state === "SYNCHRONIZED" && orders.state === "SYNCHRONIZED";
  await world.until(isWhole, { withinMs: 5_000 });
  const shop = world.node("shop");
  const minSyncVersion = shop.synchronize({ prices: 1 });
  await world.run(100);
  void shop.tryCommand("orders", "hold", null, { timeoutMs: 10_000 });
  void shop.tryCommand("orders", "note", null, { timeoutMs: 10_000, minSyncVersion });
  await world.run(100);
  expect(orders.status.queued).toBe(1);
  world.restart("shop");
  await world.run(8_000);
  expect(isWhole()).toBe(true);
  expect(documents).toEqual([]);
});

it("a leaf that had obeyed a newer root kept its parent from ever being ready, as the older root did not learn of it", async () => {
  const world = new SimulatedWorld({ seed: 1 });
  // The second root has the older epoch: its clock was behind, or it slept while the other one came and went.
  const epochs = [20, 10];
  const epochStore = { next: () => epochs.shift() ?? 30 };
  let fenced = 0;
  const middle = world.starter((here, { path }) => {
    const node = createNode({ path, ...here, children: [{ id: "leaf" }] });
    node.on("node.fenced", () => fenced++);
    return node;
  });
  const children = [{ id: "middle", start: middle }, { id: "other" }];
  const supervision = { cooldownMs: 1_000 };
  world.process("t", (here) => createNode({ path: "t", ...here, children, epochStore, supervision }));
  world.process("other", (here) => createNode({ path: "t.other", ...here }));
  world.process("leaf", (here) => createNode({ path: "t.middle.leaf", ...here }));
  const isWhole = (): boolean =>
    world.node("t").state === "SYNCHRONIZED" && world.node("leaf").state === "SYNCHRONIZED";
  expect(await world.until(isWhole, { withinMs: 10_000 })).toBe(true);
  world.kill("t");
  world.kill("other");
  world.restart("t");
  world.restart("other");
  expect(await world.until(() => !isWhole(), { withinMs: 10_000 })).toBe(true);
  expect(await world.until(isWhole, { withinMs: 120_000 })).toBe(true);
  expect(fenced).toBeGreaterThan(0);
});

// The check was wrong: it looked 3 ms after the child was SYNCHRONIZED.
it("a child that came back after the faults had its parent's document too late for whoever looked at once", async () => {
  expect((await simulate({ seed: 701_555 })).broken).toEqual([]);
});

// The check was wrong: it asked a node that still did what it had got during the rolling deploy.
it("a node that replaced another at work answered too late for whoever asked at once", async () => {
  expect((await simulate({ seed: 20_037, nodes: 12 })).broken).toEqual([]);
});

// The check was wrong: it knew only the children that the tree began with.
it("a process that was given a child at run time stops in order when it is replaced", async () => {
  const network = { drop: 0, duplicate: 0, minDelayMs: 1, maxDelayMs: 5, reorder: false };
  const fault = { path: "t.m0", forMs: 0, draw: 0.74 };
  const faults = [
    { ...fault, kind: "child", atMs: 1_000 } as const,
    { ...fault, kind: "rollout", atMs: 1_200 } as const,
  ];
  const { broken, events } = await simulate({ seed: 2, nodes: 5, faultsMs: 5_000, schedule: { network, faults } });
  expect(events.some((event) => event.includes("t.m0#1 ended: shutdown"))).toBe(true);
  expect(broken).toEqual([]);
});

// A limit, not a mend: without an epoch store nothing tells such roots apart (docs/internals/decisions.md, decision 5).
it("two roots whose clocks are 3 s apart start in the same millisecond of each, and all else holds", async () => {
  expect((await simulate({ seed: 501_132, nodes: 6 })).broken).toEqual([]);
});

it("a fenced node that stood still beyond its time to stop killed its child, and did not wait for the exit", async () => {
  expect((await simulate({ seed: 506_161, nodes: 6 })).broken).toEqual([]);
});

it("the refusal of a call went into the next session, where its second copy ran: the caller heard notStarted", async () => {
  expect((await simulate({ seed: 4_011, nodes: 5 })).broken).toEqual([]);
});

it("a parent forgot the epoch of a child that it had deleted, and let an older process of that path join", async () => {
  expect((await simulate({ seed: 6_236, nodes: 5 })).broken).toEqual([]);
});

it("a process that slept before its first child came may finish what it accepted: the check held that against it", async () => {
  expect((await simulate({ seed: 7_167, nodes: 20 })).broken).toEqual([]);
});
