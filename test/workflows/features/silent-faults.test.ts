/** A run that looks settled says what it has left open, and a retry keeps what its user has asked for. In virtual time. */
import { expect, test, vi } from "vitest";
import { type App, snooze } from "../../../src/app.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { testApp } from "../../../src/testing/index.js";
import { type Executors, sequential } from "../../../src/workflows.js";
import { recorder } from "../../app/shop.js";
import { orchestrated } from "../kit.js";

const WEEK_MS = 7 * 86_400_000;
const PAY = { id: "pay", undo: "refund" };
const failWith = (fields: object) => () => Promise.reject(Object.assign(new Error("no"), fields));

async function startShop(executors: Executors = {}) {
  const { logger, warnings } = recorder();
  const app = await testApp({ name: "shop", logger, workflows: { executors: { refund() {}, ...executors } } });
  const logged = (name: string) => warnings.filter(({ event }) => event === name).map(({ message }) => message);
  return { app, flows: app.workflows, logged, [Symbol.asyncDispose]: () => app.stop() };
}

async function problemsOf({ node }: App): Promise<readonly string[]> {
  const problems = await new Observer(node).read("attention", {});
  return problems.map(({ text }) => text).filter((text) => text.includes("uncertain"));
}

test("a payment in doubt is logged, explained, and listed for a week", async () => {
  const refund = vi.fn();
  await using shop = await startShop({ pay: failWith({ code: "ECONNRESET" }), refund });
  const { app, flows, logged } = shop;
  await expect(flows.run([PAY], { id: "late" })).rejects.toThrow("no");
  expect(logged("step.notUndone")).toEqual([expect.stringContaining("step pay of run late may have had its effect")]);
  expect((await flows.explain("late")).explanation).toContain("step pay may have had its effect");
  expect(await problemsOf(app)).toEqual(["1 uncertain undo"]);
  expect(refund).not.toHaveBeenCalled();
  const laterMs = app.node.clock.wallNow() + WEEK_MS;
  using _ = vi.spyOn(app.node.clock, "wallNow").mockReturnValue(laterMs);
  expect(await problemsOf(app)).toEqual([]);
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
  await expect(shop.flows.run([step])).rejects.toThrow("no");
  expect([await problemsOf(shop.app), shop.logged("step.notUndone")]).toEqual([[], []]);
});

test("a payment that a cancellation cuts off is in doubt", async () => {
  const { flows, world, ended } = await orchestrated();
  const id = await flows.start([{ id: "forever", undo: "echo" }]);
  await world.run(1_000);
  await flows.cancel(id, { mode: "immediate" });
  expect(await ended(id)).toMatchObject({ status: "cancelled", waitsFor: ["outcome"] });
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

test.for([
  [{}, ["book"]],
  [{ trigger: "none_failed" }, []],
  [{ dependencies: ["ship", "mail"] }, []],
] as const)("a step that joins branches with %j is warned of once: %j", async ([more, expected]) => {
  await using shop = await startShop({ ship() {}, mail() {}, book() {}, archive() {} });
  const steps = [
    { id: "review", firstOf: ["approved", "rejected"] },
    { id: "ship", when: { review: "approved" } },
    { id: "refund", when: { review: "rejected" } },
    { id: "mail", when: { review: ["approved", "rejected"] } },
    { id: "book", dependencies: ["ship", "refund"], ...more },
    { id: "archive", dependencies: ["book"] },
  ];
  for (const id of ["first", "second"]) await shop.flows.start(steps, { id });
  expect(shop.logged("step.neverRuns").map((message) => message.split(" ")[1])).toEqual(expected);
});
