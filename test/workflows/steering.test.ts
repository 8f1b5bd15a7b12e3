/** What people do to a run, in virtual time. */
import { expect, it } from "vitest";
import { stores } from "../../src/services.js";
import { parallel, resultOf, sequential, variable, workflows } from "../../src/workflows.js";
import { gate } from "../tree/node/kit.js";
import { fail, statuses } from "./conformance/stage.js";
import { orchestrated, settling, work } from "./kit.js";

const BRANCHES = sequential(
  work("a"),
  parallel(sequential(work("b"), work("c", { trigger: "always", priority: -1 })), work("d")),
);
const CHAINS = parallel(sequential(work("a"), work("b", { trigger: "all_done" })), sequential(work("c"), work("d")));

it.each([
  [{}, "a"],
  [{ step: "b" }, "adc"],
  [{ branch: "b" }, "ad"],
])("pauses and resumes %j", async (scope, meanwhile) => {
  const { flows, world, begun } = await orchestrated({ maxParallel: 1 });
  const id = await flows.start(BRANCHES);
  await flows.pause(id, scope);
  await world.run(1_000);
  expect(begun.join("")).toBe(meanwhile);
  await flows.resume(id, scope);
  await flows.result(id);
  expect(begun.toSorted().join("")).toBe("abcd");
});

it.each([
  [{}, "cancelled", "completed cancelled completed cancelled", []],
  [{ mode: "immediate" }, "cancelled", "cancelled cancelled cancelled cancelled", ["a", "c"]],
  [{ mode: "immediate", branch: "a" }, "completed", "cancelled cancelled completed completed", ["a"]],
] as const)("cancels %j, for good", async (options, status, steps, aborts) => {
  const { flows, aborted, ended, stepsOf } = await orchestrated();
  const id = await flows.start(CHAINS);
  await flows.cancel(id, options);
  const state = await ended(id);
  expect([state.status, CHAINS.map((step) => state.steps[step.id]?.status).join(" "), aborted]).toEqual([
    status,
    steps,
    aborts,
  ]);
  await expect(flows.rerun(id, { from: "b" })).rejects.toThrow("final");
  await expect(flows.updateStep(id, "b", { status: "completed" })).rejects.toThrow("is cancelled");
  await flows.rollback(id, 1).catch(() => {});
  expect(await stepsOf(id)).toMatchObject({ b: "cancelled" });
});

it("cancels the children with their parent, and fails a parent whose child is cancelled", async () => {
  const { flows, world, ended } = await orchestrated();
  const steps = [{ id: "sub", workflow: parallel("forever"), retry: {} }];
  const [first, second] = [await flows.start(steps), await flows.start(steps)];
  await world.run(10);
  const childOf = async (parent: string) => String((await flows.list({ parent }))[0]?.id);
  await flows.cancel(first, { mode: "immediate" });
  expect((await ended(await childOf(first))).status).toBe("cancelled");
  await flows.cancel(await childOf(second), { mode: "immediate" });
  expect((await ended(second)).steps["sub"]).toMatchObject({ failures: 1, error: { code: "CHILD_CANCELLED" } });
});

it("keeps a signal that comes early, and takes one for a single element", async () => {
  const { flows, world } = await orchestrated();
  const id = await flows.start(
    sequential(
      work("a"),
      { id: "early", signal: "one" },
      { id: "each", signal: "two", map: { over: ["eu", "us"], nameBy: true } },
    ),
  );
  await flows.signal(id, "one", 1);
  await expect(flows.signal(id, "one", 2)).rejects.toThrow("has already received its signal from shop.a");
  await expect(flows.signal(id, "three")).rejects.toThrow("no step for the signal three");
  await world.run(200);
  await flows.signal(id, "two", "own", { step: "each[us]" });
  await flows.signal(id, "two", "rest");
  expect((await flows.result(id)).steps).toMatchObject({ early: { result: 1 }, each: { result: ["rest", "own"] } });
});

it("a re-run drops early signals: one approved what had changed since, or kept a redefined step from its retry", async () => {
  const { flows, world, stepsOf } = await orchestrated();
  const id = await flows.start(sequential(work("a"), { id: "approve", signal: "ok" }));
  await flows.signal(id, "ok");
  await flows.rerun(id, { inputs: { a: "other" } });
  await world.run(200);
  expect(await stepsOf(id)).toEqual({ a: "completed", approve: "waiting" });
});

it("makes no writes of an attempt that another process has cancelled before its owner heard of it", async () => {
  const { flows, world, b } = await orchestrated({ pollMs: 60_000 });
  const { opened, open } = gate();
  flows.register("a", ({ write }) => opened.then(() => write({ type: "put", key: "effect", value: 1 })));
  flows.register("b", () => opened);
  const id = await flows.start(parallel("a", "b"));
  await settling(world, workflows(b, { runsMax: 0 })).cancel(id, { branch: "a", mode: "immediate" });
  open();
  expect(statuses(await flows.result(id))).toEqual({ a: "cancelled", b: "completed" });
  expect(await world.settle(stores(b).get("effect"))).toBeNull();
});

it("settles a running and a failed step from outside, and records who did", async () => {
  const { flows, aborted, ended } = await orchestrated();
  const id = await flows.start(sequential(work("a"), "bad", { id: "echo", input: [resultOf("a"), resultOf("bad")] }));
  await flows.updateStep(id, "a", { status: "completed", result: 1, by: "ada" });
  expect([(await ended(id)).status, aborted]).toEqual(["failed", ["a"]]);
  await flows.updateStep(id, "bad", { status: "completed", result: 2 });
  expect((await flows.result(id)).output).toEqual({ echo: [1, 2] });
  const events = (await flows.history(id))
    .flatMap((change) => change.events)
    .filter(({ type }) => type === "step.updated");
  expect(events).toMatchObject([
    { step: "a", by: "ada" },
    { step: "bad", by: "shop.a" },
  ]);
});

it.each([
  [{ from: "a" }, "abc", 1],
  [{ from: "b", downstream: false }, "b", 1],
  [{ variables: { n: 2 } }, "bc", 2],
  [{ inputs: { b: 3 } }, "bc", 3],
])("re-runs %j", async (options, again, c) => {
  const { flows, begun } = await orchestrated();
  const { id } = await flows.run(
    sequential(work("a"), work("b", { input: variable("n") }), work("c", { input: resultOf("b") })),
    { variables: { n: 1 } },
  );
  await expect(flows.rerun(id)).rejects.toThrow("no step has failed");
  expect((await flows.rerun(id, options)).reset.join("")).toBe(again);
  expect([(await flows.result(id)).output, begun.join("")]).toEqual([{ c }, `abc${again}`]);
});

it("re-runs the element that failed, and what follows it alone", async () => {
  const { flows, begun, ended } = await orchestrated();
  flows.register("a", ({ input }) => (input === 1 ? fail() : input));
  const id = await flows.start(
    sequential(
      { id: "a", map: { over: [0, 1] } },
      work("b", { map: { over: resultOf("a"), order: "depth" } }),
      work("c"),
    ),
  );
  expect(statuses(await ended(id))).toMatchObject({
    a: "failed",
    "b[0]": "completed",
    "b[1]": "upstream_failed",
    c: "upstream_failed",
  });
  flows.register("a", () => "mended");
  await flows.rerun(id);
  expect([(await flows.result(id)).steps["b"]?.result, begun]).toEqual([
    [0, "mended"],
    ["b[0]", "b[1]", "c"],
  ]);
});

it("explains each step that has not completed", async () => {
  const { flows, world } = await orchestrated({ maxParallel: 1 });
  const again = { id: "again", type: "bad", retry: { jitter: 0 } };
  const id = await flows.start(
    parallel(
      sequential("bad", work("after")),
      again,
      "gone",
      sequential({ id: "ask", signal: "ok" }, work("then")),
      "forever",
      "echo",
    ),
  );
  await world.run(100);
  expect((await flows.explain(id)).steps.map((step) => `${step.id} ${step.explanation}`.replace(/@\w+/, ""))).toEqual([
    "gone cannot run: no executor of the type gone is registered at shop.a; it continues once its executor is available",
    "bad has failed: broken",
    "ask waits for the signal ok",
    "again is tried again in 900 ms; attempt 1 failed: broken",
    "forever runs attempt 1 at shop.a",
    "echo is ready, and waits for a free slot: 1 steps run (maxParallel)",
    "then waits for all_success: ask is waiting",
    "after is ruled out by all_success: bad is failed",
  ]);
});

it("says that no orchestrator is alive, and a wait that ends leaves the run alone", async () => {
  const { flows, world, b, executors } = await orchestrated({ runsMax: 0 });
  await expect(flows.run([work("a")], { id: "r", timeoutMs: 1_000 })).rejects.toMatchObject({ code: "WAIT_TIMED_OUT" });
  expect((await flows.explain("r")).explanation).toContain("no orchestrator is alive");
  await settling(world, workflows(b, { executors })).result("r");
});

it.each([
  [{}, "cancelled"],
  [{ branch: "sub" }, "completed"],
])("a child workflow went on starting steps after the graceful cancellation %j", async (options, status) => {
  const { flows, world, ended, begun, aborted } = await orchestrated();
  const id = await flows.start([
    { id: "sub", workflow: [{ id: "inner", workflow: sequential(work("a"), work("b")) }] },
  ]);
  await world.run(50);
  await flows.cancel(id, options);
  expect(await ended(id)).toMatchObject({ status, steps: { sub: { status: "cancelled", failures: 0 } } });
  expect([begun, aborted]).toEqual([["a"], []]);
});
