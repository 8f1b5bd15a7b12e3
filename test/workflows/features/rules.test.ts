/** Rules of the machine and of its input that do not depend on where runs are stored. In virtual time. */
import { describe, expect, it } from "vitest";
import {
  item,
  resultOf,
  sequential,
  type StepDefinition,
  type TriggerRule,
  variable,
  type Workflow,
} from "../../../src/workflows.js";
import { fail, statuses } from "../conformance/stage.js";
import { orchestrated, work } from "../kit.js";

const DAY_MS = 86_400_000;

/** Small in memory, and far too large to write out. */
function sharedParts(): unknown {
  let value: unknown = [];
  for (let level = 0; level < 40; level += 1) value = [value, value];
  return value;
}

describe("trigger rules after a mapped step", () => {
  const outcomes = { C: () => "ok", F: () => fail(), S: (skip: () => never) => skip() };
  it.each<[TriggerRule, string, string]>([
    ["one_success", "CF", "completed"],
    ["one_success", "FS", "upstream_failed"],
    ["one_success", "SS", "completed"],
    ["all_failed", "CF", "skipped"],
    ["all_failed", "FS", "completed"],
    ["all_done_min_one_success", "CFS", "completed"],
    ["one_failed", "CS", "skipped"],
    ["none_skipped", "CS", "completed"],
    ["all_success", "CS", "completed"],
    ["all_success", "CF", "upstream_failed"],
  ])("%s after the elements %s is %s", async (trigger, ends, status) => {
    const { flows, ended } = await orchestrated();
    flows.register("ask", ({ input, skip }) => outcomes[input as "S"](skip));
    const id = await flows.start(sequential({ id: "ask", map: { over: ends.split("") } }, { id: "echo", trigger }));
    expect(statuses(await ended(id))["echo"]).toBe(status);
  });

  it("runs one_success after the first element, with the results so far", async () => {
    const { flows, world } = await orchestrated();
    const ask = { id: "ask", map: { over: ["east", "west"], nameBy: true }, signal: "answer" } as const;
    const id = await flows.start([ask, { id: "echo", trigger: "one_success", input: resultOf("ask") }]);
    await flows.signal(id, "answer", "here", { step: "ask[west]" });
    await world.run(100);
    expect((await flows.get(id)).steps["echo"]?.result).toEqual([null, "here"]);
  });
});

describe("waits", () => {
  it("holds a paused sleep until it is resumed", async () => {
    const { flows, world, stepsOf } = await orchestrated();
    const id = await flows.start(sequential({ id: "nap", sleep: 1_000 }, "echo"));
    await flows.pause(id, { step: "nap" });
    await world.run(2_000);
    expect(await stepsOf(id)).toEqual({ nap: "waiting", echo: "pending" });
    await flows.resume(id, { step: "nap" });
    expect((await flows.result(id)).status).toBe("completed");
  });

  it("sleeps by each element, and fails an element that is no time", async () => {
    const { flows, ended } = await orchestrated();
    const { steps } = await ended(await flows.start([{ id: "nap", map: { over: [500, "soon"] }, sleep: item() }]));
    expect(Number(steps["nap[0]"]?.endedMs) - Number(steps["nap[0]"]?.startedMs)).toBeGreaterThanOrEqual(500);
    expect(steps["nap[1]"]?.error).toMatchObject({
      code: "INVALID_SLEEP",
      message: expect.stringContaining("got a string"),
      details: "soon",
    });
  });

  it("keeps the first early signal, and shows a wait's signals and deadline", async () => {
    const { flows } = await orchestrated();
    const id = await flows.start(
      sequential({ id: "one", firstOf: ["a", "b"], timeoutMs: DAY_MS }, { id: "two", firstOf: ["c", "d"] }),
    );
    const { steps, startedMs } = await flows.get(id);
    expect(steps["one"]).toMatchObject({ signals: ["a", "b"], dueMs: Number(startedMs) + DAY_MS });
    await flows.signal(id, "d");
    await expect(flows.signal(id, "c")).rejects.toThrow("already");
    await flows.signal(id, "a");
    expect((await flows.result(id)).output).toEqual({ two: { signal: "d", value: null } });
  });

  it("gives a run its start time when it starts, not when it is created", async () => {
    const { flows, world } = await orchestrated();
    const id = await flows.create([{ id: "echo" }]);
    expect((await flows.get(id)).startedMs).toBeNull();
    await world.run(1_000);
    const { startedMs, createdMs } = await flows.execute(id);
    expect(Number(startedMs) - createdMs).toBeGreaterThanOrEqual(1_000);
  });
});

describe("a cancellation", () => {
  it("undoes the attempt that it let finish, and cleans up only after that attempt", async () => {
    const { flows, world, begun, ended } = await orchestrated();
    const steps = sequential(work("pay", { undo: "work" }), work("ship"), work("unlock", { runOnCancel: true }));
    const id = await flows.start(steps);
    await world.run(10);
    await flows.cancel(id);
    const state = await ended(id);
    expect([state.status, begun]).toEqual(["cancelled", ["pay", "unlock", "pay[undo]"]]);
    expect(state.steps["unlock"]?.startedMs).toBeGreaterThanOrEqual(Number(state.steps["pay"]?.endedMs));
  });

  it("undoes a step that finished in a cancelled branch once, even if a re-run fails again", async () => {
    const { flows, world, begun, ended } = await orchestrated();
    const id = await flows.start([work("pay", { undo: "work" }), { id: "bad" }]);
    await world.run(10);
    await flows.cancel(id, { branch: "pay" });
    await ended(id);
    await flows.rerun(id);
    expect([statuses(await ended(id))["pay"], begun]).toEqual(["cancelled", ["pay", "pay[undo]"]]);
  });

  it("lets an undo step be settled only in its turn", async () => {
    const { flows, world, ended } = await orchestrated();
    const id = await flows.start(
      sequential(work("a", { undo: "work" }), work("b", { undo: "forever" }), { id: "wait", signal: "go" }),
    );
    await world.run(1_000);
    await flows.cancel(id);
    await expect(flows.updateStep(id, "a[undo]", { status: "skipped" })).rejects.toThrow(
      "waits for an earlier undo step",
    );
    await flows.updateStep(id, "b[undo]", { status: "skipped" });
    expect(statuses(await ended(id))).toMatchObject({ "b[undo]": "skipped", "a[undo]": "completed" });
  });

  // While the run is paused, a failure does not spread to the later undo steps.
  it("lets no undo step be settled behind one that failed in a paused run", async () => {
    const { flows, world } = await orchestrated();
    let refuse = (): void => {};
    flows.register("refund", () => new Promise<void>((resolve) => (refuse = resolve)).then(() => fail()));
    flows.register("refuse", () => fail());
    const refund = { type: "refund", retry: { maxAttempts: 1 } };
    const id = await flows.start(
      sequential(work("a", { undo: "work" }), work("b", { undo: refund }), { id: "c", type: "refuse" }),
    );
    await world.run(5_000);
    await flows.pause(id);
    refuse();
    await world.run(1_000);
    expect(statuses(await flows.get(id))).toMatchObject({ "b[undo]": "failed", "a[undo]": "pending" });
    await expect(flows.updateStep(id, "a[undo]", { status: "completed" })).rejects.toThrow("an earlier undo step");
  });

  it("does not undo the attempt that it aborted, nor clean up after a run that never started", async () => {
    const { flows, world, begun, ended } = await orchestrated();
    const id = await flows.start([work("pay", { undo: "work" })]);
    await world.run(10);
    await flows.cancel(id, { mode: "immediate" });
    const pending = await flows.create([work("unlock", { runOnCancel: true })]);
    await flows.cancel(pending);
    expect([(await ended(id)).undo, (await ended(pending)).status, begun]).toEqual(["uncertain", "cancelled", ["pay"]]);
  });
});

describe("errors and values", () => {
  it("explains a failed run by the step that failed it", async () => {
    const { flows, ended } = await orchestrated();
    const id = await flows.start(
      sequential({ id: "tolerated", type: "bad", allowFailure: true }, { id: "bad", map: { over: [1] } }),
    );
    await ended(id);
    expect((await flows.explain(id)).explanation).toMatch(/ended; step bad\[0\] has failed: broken$/);
  });

  it("stores the cause and the parts of an error, and the fields of a plain object", async () => {
    const { flows, ended } = await orchestrated();
    flows.register("throw", () =>
      Promise.reject(new AggregateError([new Error("one", { cause: { status: 402 } })], "all")),
    );
    const { steps } = await ended(await flows.start([{ id: "throw" }]));
    expect(steps["throw"]?.error).toMatchObject({
      name: "AggregateError",
      errors: [{ message: "one", cause: { details: { status: 402 } } }],
    });
  });

  it("stores the structured error of updateStep", async () => {
    const { flows } = await orchestrated();
    const id = await flows.start([{ id: "ask", signal: "ok" }]);
    const error = { message: "over the limit", code: "LIMIT", details: { cents: 5 } };
    await expect(flows.updateStep(id, "ask", { status: "skipped", error })).rejects.toThrow("unless the status is");
    await flows.updateStep(id, "ask", { status: "failed", error });
    expect((await flows.get(id)).steps["ask"]?.error).toEqual({ name: "Error", ...error });
  });

  it("keeps undefined in a returned list as null", async () => {
    const { flows } = await orchestrated();
    flows.register("all", () => ({ sent: [undefined, 1] }));
    expect((await flows.run([{ id: "all" }])).output).toEqual({ all: { sent: [null, 1] } });
  });

  it("rejects values and definitions whose shared parts expand too far", async () => {
    const { flows, ended } = await orchestrated();
    await expect(flows.start([{ id: "echo" }], { variables: { huge: sharedParts() } })).rejects.toThrow(
      "at most 1048576 bytes (valueBytesMax",
    );
    await expect(flows.start([{ id: "echo", input: sharedParts() }])).rejects.toThrow("refers to many times");
    flows.register("huge", sharedParts);
    expect((await ended(await flows.start([{ id: "huge" }]))).steps["huge"]?.error?.code).toBe("RESULT_TOO_LARGE");
  });

  it("rejects a wrong sleep, wait, condition, undo or output with its field and rule", async () => {
    const { flows } = await orchestrated();
    const wait = { id: "w", firstOf: ["yes"] };
    const one = (fields: object): readonly StepDefinition[] => [wait, { id: "a", ...fields }];
    const cases: readonly (readonly [Workflow, string])[] = [
      [one({ sleep: Date.UTC(2030, 0) }), "steps[a].sleep must be a duration of 0 to 1000000000000 milliseconds"],
      [
        one({ sleep: "2030-02-30T00:00:00Z" }),
        'that exists in the calendar, such as 2030-01-31T12:00:00Z, got "2030-02-30',
      ],
      [one({ sleep: "2030-01-01T00:00:00" }), "a time with its offset"],
      [one({ sleep: new Date(NaN) }), 'got "Invalid Date"'],
      [one({ sleep: variable("when") }), "variables.when must be a duration"],
      [one({ sleep: 1, timeoutMs: 1 }), "steps[a].timeoutMs must be left out when sleep is set"],
      [one({ retry: new Date(0) }), "retry must be JSON"],
      [one({ firstOf: [] }), "steps[a].firstOf.length must be at least 1"],
      [one({ firstOf: ["timeout"] }), 'other than "timeout"'],
      [one({ signal: "yes" }), "a name for which no other step waits"],
      [one({ when: { w: "timeout" } }), "steps[a].when.w must be one of"],
      [one({ when: { a: "yes" } }), "the id of a firstOf step"],
      [one({ undo: true }), "steps[a].undo must be the type of an executor"],
      [one({ undo: { retry: {} } }), "steps[a].undo.type must be"],
      [one({ undo: { type: "u", node: "shop", needs: [] } }), "steps[a].undo.needs must be left out when node is set"],
      [one({ undo: { type: "u", input: resultOf("b") } }), 'uses resultOf("b"), and the workflow has no such step'],
      [one({ undo: { type: "u", input: variable("x") } }), "the undo of step a needs it"],
      [one({ undo: "u", signal: "s" }), "steps[a].undo must be left out when signal is set"],
      [{ steps: [wait], output: { a: resultOf("b") } }, "workflow.output must be"],
    ];
    for (const [workflow, message] of cases)
      await expect(flows.start(workflow, { variables: { when: "tomorrow" } })).rejects.toThrow(message);
    expect(await flows.list()).toEqual([]);
  });
});
