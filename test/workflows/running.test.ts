/** Order, retries, timeouts, failures and mapped steps, in virtual time. */
import { expect, it } from "vitest";
import { item, parallel, resultOf, sequential, type StepContext, variable } from "../../src/workflows.js";
import { fail, statuses } from "./conformance/stage.js";
import { orchestrated, work } from "./kit.js";

it("runs ten steps at a time", async () => {
  const { flows } = await orchestrated();
  const { steps, createdMs } = await flows.run(Array.from({ length: 21 }, (_, index) => work(`s${index}`)));
  expect(
    Object.values(steps)
      .map(({ startedMs = 0 }) => (startedMs - createdMs) / 100)
      .join(""),
  ).toBe("000000000011111111112");
});

it("starts by priority, then by the longest way to the end", async () => {
  const { flows, begun } = await orchestrated({ maxParallel: 1 });
  await flows.run(
    parallel(work("short"), sequential(work("head"), work("tail", { estimateMs: 9 })), work("urgent", { priority: 1 })),
  );
  expect(begun).toEqual(["urgent", "head", "tail", "short"]);
});

it("gives an executor its context, as copies", async () => {
  const { flows } = await orchestrated();
  const seen: unknown[] = [];
  flows.register(
    "look",
    ({
      runId,
      step,
      input,
      previousResults,
      variables,
      workflowContext,
      attempt,
      idempotencyKey,
    }: StepContext<number[]>) => {
      seen.push(
        structuredClone({ runId, id: step.id, input, previousResults, variables, workflowContext, idempotencyKey }),
      );
      for (const list of [input, variables["list"], previousResults[0]?.result]) (list as number[]).push(9);
      if (attempt === 1) fail();
    },
  );
  await flows.run(
    [
      { id: "echo", input: variable("list") },
      { id: "look", input: resultOf("echo"), retry: {} },
    ],
    { id: "r", variables: { list: [1] }, context: { tenant: "t" } },
  );
  expect(seen[0]).toMatchObject({
    runId: "r",
    id: "look",
    input: [1],
    previousResults: [{ stepId: "echo", result: [1] }],
    workflowContext: { tenant: "t" },
  });
  expect(seen[1]).toEqual(seen[0]);
});

it.each([
  ["grow to their limit", {}, {}, [100, 300, 500]],
  ["are lowered by jitter", { jitter: 1 }, {}, [50, 150, 250]],
  ["are what the error asks for", {}, { retryAfterMs: 777 }, [777, 777, 777]],
  ["do not follow a code that is named", { nonRetryable: ["E"] }, { code: "E" }, []],
  ["do not follow a name that is named", { nonRetryable: ["Error"] }, {}, []],
  ["do not follow a final error", {}, { isFinal: true }, []],
])("delays %s", async (_, policy, fields, delays) => {
  const { flows, world } = await orchestrated({ random: () => 0.5 });
  const times: number[] = [];
  flows.register("a", () => Promise.reject(Object.assign(new Error(`try ${times.push(world.nowMs)}`), fields)));
  const retry = { maxAttempts: 4, initialDelayMs: 100, exponentialBase: 3, maxDelayMs: 500, jitter: 0, ...policy };
  await expect(flows.run([{ id: "a", retry }])).rejects.toMatchObject({ name: "ExecutionError", failed: ["a"] });
  expect(times.slice(1).map((atMs, place) => atMs - Number(times[place]))).toEqual(delays);
});

it("has no owner while it waits for long, and gets one when it is due", async () => {
  const { flows, world, ended } = await orchestrated({ pollMs: 5_000 });
  const id = await flows.start([
    { id: "bad", retry: { maxAttempts: 2, initialDelayMs: 20_000 } },
    { id: "ask", signal: "ok", timeoutMs: 40_000 },
  ]);
  await world.run(1_000);
  expect(await flows.get(id)).toMatchObject({ owner: null, waitsFor: ["retry", "signal:ok"] });
  expect((await ended(id)).steps).toMatchObject({ bad: { failures: 2 }, ask: { error: { code: "TIMED_OUT" } } });
});

it("aborts attempts that take too long, drops their results, and ends at the step's own limit", async () => {
  const { flows, aborted, ended } = await orchestrated();
  const { steps } = await ended(
    await flows.start([
      work("a", { timeoutMs: 60, totalTimeoutMs: 250, retry: { maxAttempts: 9, initialDelayMs: 0 } }),
    ]),
  );
  expect(steps["a"]).toMatchObject({
    failures: 3,
    error: { message: "step a took longer than 250 ms (totalTimeoutMs)" },
  });
  expect(aborted).toEqual(["a", "a", "a"]);
});

it.each([
  [false, "failed", "upstream_failed", []],
  [true, "completed", "completed", ["bad"]],
  [{ severity: "info", downstream: "skip" }, "completed", "skipped", []],
  [{ downstream: "fail" }, "completed", "upstream_failed", ["bad"]],
  [{ severity: "error" }, "failed", "completed", []],
] as const)("allowFailure %j", async (allowFailure, status, next, warnings) => {
  const { flows, ended } = await orchestrated();
  const state = await ended(await flows.start(sequential({ id: "bad", allowFailure }, "echo")));
  expect(state).toMatchObject({ status, warnings, steps: { bad: { status: "failed" }, echo: { status: next } } });
});

it("branches by a skip, and joins by a trigger rule", async () => {
  const { flows } = await orchestrated();
  const state = await flows.run(
    sequential(parallel(sequential("skip", work("left")), work("right")), work("join", { trigger: "none_failed" })),
  );
  expect(statuses(state)).toEqual({ skip: "skipped", left: "skipped", right: "completed", join: "completed" });
});

it.each([
  [
    "x".repeat(200),
    "RESULT_TOO_LARGE",
    "step a: the handler has run, but its result cannot be stored: result must be at most 100 bytes",
  ],
  [
    { at: [new Map()] },
    "INVALID_RESULT",
    "step a: the handler has run, but its result cannot be stored: result.at[0] must be JSON, a Date, bytes or a bigint, got an instance of Map",
  ],
])("a result that cannot be kept names its step, and is not tried again (%#)", async (result, code, message) => {
  const { flows, ended } = await orchestrated({ valueBytesMax: 100, executors: { a: () => result } });
  const { steps } = await ended(await flows.start([{ id: "a", retry: {} }]));
  expect(steps["a"]).toMatchObject({ failures: 1, error: { code, message: expect.stringContaining(message) } });
});

it("keeps the latest of many reports of progress", async () => {
  const { flows, world } = await orchestrated();
  flows.register("a", ({ progress }) => new Promise(() => [1, 2, 3].forEach(progress)));
  const id = await flows.start(parallel("a"));
  await world.run(2_000);
  expect(await flows.get(id)).toMatchObject({ version: 2, steps: { a: { progress: 3 } } });
});

it.each([
  ["breadth", "a[x] a[y] b[0] b[1]"],
  ["depth", "a[x] b[x] a[y] b[y]"],
])("maps %s first", async (order, begins) => {
  const { flows, begun } = await orchestrated({ maxParallel: 1 });
  const over = [
    { name: "x", size: 1 },
    { name: "y", size: 2 },
  ];
  const { output } = await flows.run([
    work("a", { map: { over, nameBy: "name" }, input: item("size") }),
    work("b", { map: { over: resultOf("a"), order } }),
  ]);
  expect([begun.join(" "), output]).toEqual([begins, { b: [1, 2] }]);
});

it("limits the elements of one step, and leaves the rest of the room to others", async () => {
  const { flows, begun } = await orchestrated({ maxParallel: 3 });
  const { createdMs, endedMs } = await flows.run([
    work("a", { priority: 1, map: { over: [0, 1, 2, 3, 4, 5], maxParallel: 2 } }),
    work("b"),
  ]);
  expect([begun.join(" "), Number(endedMs) - createdMs]).toEqual(["a[0] a[1] b a[2] a[3] a[4] a[5]", 300]);
});

it("maps no element, and says what is wrong with a list", async () => {
  const { flows } = await orchestrated();
  const run = (list: unknown) =>
    flows.run([{ id: "echo", map: { over: variable("list"), nameBy: true } }], { variables: { list } });
  expect((await run([])).output).toEqual({ echo: [] });
  await expect(run(7)).rejects.toThrow("map.over must be a list, got number");
  await expect(run(["a", "a"])).rejects.toThrow("elements 0 and 1 have the same name");
  await expect(run(["a", "\n"])).rejects.toThrow("the name of element 1");
});

it("runs children even with room for one run, and ends a workflow that runs itself", async () => {
  const { flows } = await orchestrated({ runsMax: 1 });
  const { output } = await flows.run([
    { id: "each", map: { over: [1, 2, 3] }, workflow: [work("a", { input: variable("input") })] },
  ]);
  expect(output).toEqual({ each: [{ a: 1 }, { a: 2 }, { a: 3 }] });
  await flows.define({ name: "loop", steps: [{ id: "again", workflow: "loop" }] });
  await expect(flows.run("loop")).rejects.toThrow("nested more than 32 deep");
});
