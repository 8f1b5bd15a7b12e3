/** A run that looks settled says what it has left open, and a retry keeps what its user has asked for. In virtual time. */
import { expect, test, vi } from "vitest";
import type { RunSummary } from "../../../machines/workflows/records.js";
import { shownSummary } from "../../../machines/workflows/views.js";
import { type App, snooze } from "../../../src/app.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { createRun } from "../../../src/schedules/runs.js";
import { testApp } from "../../../src/testing/index.js";
import { type Executors, sequential } from "../../../src/workflows.js";
import { needsOperator } from "../../../src/workflows/orchestration/retention.js";
import { orchestrated } from "../kit.js";

const WEEK_MS = 7 * 86_400_000;
const PAY = { id: "pay", undo: "refund" };
const failWith = (fields: object) => () => Promise.reject(Object.assign(new Error("no"), fields));

async function startShop(executors: Executors = {}) {
  const workflows = { executors: { refund() {}, ...executors }, retention: { endedMs: 60_000 } };
  const app = await testApp({ name: "shop", logger: "silent", workflows });
  return { app, flows: app.workflows, [Symbol.asyncDispose]: () => app.stop() };
}

async function problemsOf({ node }: App): Promise<readonly string[]> {
  const problems = await new Observer(node).read("attention", {});
  return problems.map(({ text }) => text).filter((text) => text.includes("uncertain"));
}

test("a payment in doubt makes the undo uncertain, and its run is kept and listed until it is deleted", async () => {
  const [refund, release] = [vi.fn(), vi.fn()];
  await using shop = await startShop({ reserve() {}, release, pay: failWith({ code: "ECONNRESET" }), refund });
  const { app, flows } = shop;
  const steps = sequential({ id: "reserve", undo: "release" }, PAY);
  await expect(flows.run(steps, { id: "late" })).rejects.toMatchObject({ undo: "uncertain" });
  expect((await flows.explain("late")).explanation).toContain("step pay may have had its effect");
  expect([release.mock.calls.length, refund.mock.calls.length]).toEqual([1, 0]);
  await app.pass(2 * WEEK_MS);
  expect(await flows.prune({ endedMax: 0 })).toBe(0);
  expect(await flows.list()).toMatchObject([{ id: "late", undo: "uncertain" }]);
  expect(await problemsOf(app)).toEqual(["1 uncertain undo"]);
  expect(await flows.delete("late")).toBe(true);
});

test.for([
  ["has failed", { workflow: [{ id: "forever", undo: "echo", timeoutMs: 1_000 }] }],
  ["has timed out", { workflow: [{ id: "forever", undo: "echo" }], timeoutMs: 1_000 }],
] as const)("a parent's undo is uncertain if that of a child which %s is", async ([, child]) => {
  const { flows, ended } = await orchestrated();
  const id = await flows.start(sequential({ id: "echo", undo: "echo" }, { id: "child", ...child }));
  expect(await ended(id)).toMatchObject({
    status: "failed",
    undo: "uncertain",
    steps: { child: { status: "failed" } },
  });
  await flows.rerun(id, {
    from: "child",
    workflow: sequential({ id: "echo", undo: "echo" }, { id: "child", workflow: [{ id: "bad" }] }),
  });
  expect((await ended(id)).undo).toBe("completed");
});

test("a summary of release 0.12.0 with a step in doubt is shown as uncertain, and kept", () => {
  const stored = { status: "failed", undo: "completed", waitsFor: ["outcome"] } as unknown as RunSummary;
  expect([shownSummary(stored).undo, needsOperator(stored)]).toEqual(["uncertain", true]);
});

test("a re-run settles the doubt", async () => {
  const pay = vi.fn().mockImplementationOnce(failWith({ code: "ECONNRESET" }));
  await using shop = await startShop({ pay });
  await expect(shop.flows.run([PAY], { id: "late" })).rejects.toThrow("no");
  await shop.flows.rerun("late");
  expect(await shop.flows.result("late")).toMatchObject({ status: "completed", waitsFor: [] });
});

test.for([
  ["is declined", PAY, { isFinal: true }],
  ["has no undo", { id: "pay" }, { code: "ECONNRESET" }],
] as const)("a payment that %s is not in doubt", async ([, step, fields]) => {
  await using shop = await startShop({ pay: failWith(fields) });
  await expect(shop.flows.run([step])).rejects.toMatchObject({ undo: undefined });
  expect(await problemsOf(shop.app)).toEqual([]);
});

test("a payment that a cancellation cuts off is in doubt", async () => {
  const { flows, world, ended } = await orchestrated();
  const id = await flows.start([{ id: "forever", undo: "echo" }]);
  await world.run(1_000);
  await flows.cancel(id, { mode: "immediate" });
  expect(await ended(id)).toMatchObject({ status: "cancelled", undo: "uncertain", waitsFor: ["outcome"] });
});

test.for([
  [{}, "completed"],
  [{ maxAttempts: 3 }, "failed"],
] as const)("a step that polls under totalTimeoutMs, with the retry %j, ends as %s", async ([retry, status]) => {
  const { flows, ended } = await orchestrated();
  let polls = 0;
  flows.register("poll", () => {
    if (++polls < 20) throw snooze(20);
  });
  const id = await flows.start([{ id: "poll", totalTimeoutMs: 3_600_000, retry }]);
  expect((await ended(id)).status).toBe(status);
});

test.for([
  [true, 0],
  [false, 1],
] as const)("after keepKeys: %s, a retry of the child makes %i new charges", async ([keepKeys, count]) => {
  const { flows, ended } = await orchestrated();
  const charges = new Set<string>();
  let failures = 3;
  flows.register("pay", ({ idempotencyKey }) => void charges.add(idempotencyKey));
  flows.register("ship", () => (failures-- > 0 ? failWith({})() : null));
  const workflow = sequential({ id: "pay" }, { id: "ship" });
  const id = await flows.start([{ id: "fulfil", workflow, retry: { maxAttempts: 2 } }]);
  expect((await ended(id)).status).toBe("failed");
  const before = charges.size;
  await flows.rerun(id, { keepKeys });
  expect([(await ended(id)).status, charges.size - before]).toEqual(["completed", count]);
});

const branches = (join: object = {}) => [
  { id: "review", firstOf: ["approved", "rejected"], timeoutMs: 1_000 },
  { id: "ship", when: { review: "approved" } },
  { id: "refund", when: { review: "rejected" } },
  { id: "mail", when: { review: ["approved", "rejected"] } },
  { id: "book", dependencies: ["ship", "refund"], ...join },
  { id: "archive", dependencies: ["book"] },
];

test.for([{ trigger: "none_failed" }, { dependencies: ["ship", "mail"] }])(
  "a step may join branches with %j",
  async (join) => {
    await using shop = await startShop();
    expect(await shop.flows.start(branches(join), { id: "order" })).toBe("order");
  },
);

test("a step that can never run is rejected wherever a definition is given", async () => {
  await using shop = await startShop();
  const { app, flows } = shop;
  const workflow = { name: "order", steps: branches() };
  const id = await flows.start([{ id: "wait", signal: "go" }]);
  const calls = [
    () => flows.start(workflow),
    () => flows.define(workflow),
    () => flows.check(workflow),
    () => flows.start([{ id: "child", workflow: branches() }]),
    () => flows.rerun(id, { workflow }),
    () => app.schedules.declare("nightly", { cron: "0 3 * * *", workflow }),
  ];
  for (const call of calls) await expect(call()).rejects.toThrow(/steps\[book\]\.trigger.*can never run/);
  await expect(flows.start("order")).rejects.toMatchObject({ code: "WORKFLOW_NOT_FOUND" });
});

test("a stored schedule with such a step still creates its runs, and they can be re-run", async () => {
  await using shop = await startShop({ ship() {} });
  const { flows } = shop;
  const work = { tick: { id: "tick", atMs: 0 }, overlap: "skip", previous: [], abandoned: null } as never;
  await createRun(flows, "nightly", work, { workflow: branches(), options: {} }, new Set());
  await flows.resume("tick");
  await flows.rerun("tick", { inputs: { ship: "express" } });
  await shop.app.pass(2_000);
  expect((await flows.get("tick")).status).toBe("completed");
});
