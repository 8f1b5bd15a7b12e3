import { describe, expect, test } from "vitest";
import { z } from "zod";
import { operation } from "../../src/index.js";
import { schedules, task as declareTask, tasks } from "../../src/services.js";
import { stepType, workflow } from "../../src/workflows.js";
import { ENGINES } from "../coordination/engines.js";
import { KINDS, MINUTE, scheduledTree, targetOf } from "./kit.js";

const everyMinute = { cron: "* * * * *" };

describe.each(ENGINES)("on $name", (engine) => {
  test.each(KINDS)("each tick starts one %s, across a change of root", async (kind) => {
    const { world, timetable, minutes, fired, stopRoot, startRoot } = await scheduledTree({ engine });
    await world.settle(timetable.declare("report", { ...everyMinute, ...targetOf(kind, { pages: 3 }) }));
    await world.run(MINUTE + 50_000);
    await stopRoot();
    await world.run(8_000);
    await startRoot();
    await world.run(MINUTE + 20_000);
    expect(minutes()).toEqual([1, 2, 3]);
    expect(fired[0]?.input).toEqual({ pages: 3 });
    expect(fired.every(({ atMs, startedMs }) => startedMs >= atMs)).toBe(true);
  });
});

describe.each(KINDS)("a schedule of a %s", (kind) => {
  const target = targetOf(kind);

  test("is unchanged by the same declaration from any process, and stays paused", async () => {
    const { world, timetable, startApp, minutes } = await scheduledTree();
    const options = { everyMs: MINUTE, ...target };
    await world.settle(timetable.declare("report", options));
    await world.run(MINUTE);
    const before = await world.settle(timetable.get("report"));
    const other = await startApp("other");
    expect(await world.settle(other.timetable.declare("report", options))).toEqual(before);
    await world.settle(timetable.pause("report"));
    expect(await world.settle(other.timetable.declare("report", options))).toMatchObject({ isPaused: true });
    await world.run(2 * MINUTE);
    expect(minutes()).toEqual([1]);
  });

  test("follows a changed declaration", async () => {
    const { world, timetable, minutes, fired } = await scheduledTree();
    await world.settle(timetable.declare("report", { ...everyMinute, ...target }));
    await world.run(MINUTE);
    await world.settle(timetable.declare("report", { cron: "30 * * * * *", ...targetOf(kind, "new") }));
    await world.run(MINUTE);
    expect(minutes()).toEqual([1, 1.5]);
    expect(fired[1]?.input).toBe("new");
  });

  test("drops the ticks of a pause, and ends with remove", async () => {
    const { world, timetable, minutes } = await scheduledTree();
    await world.settle(timetable.declare("report", { ...everyMinute, missed: "all", isPaused: true, ...target }));
    await world.run(2 * MINUTE);
    expect(await world.settle(timetable.get("report"))).toMatchObject({ nextMs: null, nextTimesMs: [] });
    await world.settle(timetable.resume("report"));
    await world.run(MINUTE);
    expect(await world.settle(timetable.remove("report"))).toBe(true);
    expect(await world.settle(timetable.remove("report"))).toBe(false);
    await world.run(2 * MINUTE);
    expect(minutes()).toEqual([3]);
    await expect(world.settle(timetable.pause("report"))).rejects.toMatchObject({ reason: "UNKNOWN_SCHEDULE" });
  });

  test("runs now while paused, and returns an id whose result can be awaited", async () => {
    const { world, timetable, node, flows, fired } = await scheduledTree();
    await world.settle(timetable.declare("report", { ...everyMinute, isPaused: true, ...target }));
    const id = await world.settle(timetable.runNow("report"));
    await world.settle<unknown>(kind === "task" ? tasks(node).result(id) : flows.result(id));
    expect(fired).toHaveLength(1);
    const schedule = await world.settle(timetable.get("report"));
    expect(schedule).toMatchObject({ isPaused: true, recent: [{ id, isManual: true, outcome: "started" }] });
  });

  test.each([
    { overlap: "allow", ticks: [1, 2, 3, 4], aborted: 0 },
    { overlap: "skip", ticks: [1, 3], aborted: 0 },
    { overlap: "queue", ticks: [1, 2, 3], aborted: 0 },
    { overlap: "replace", ticks: [1, 2, 3, 4], aborted: 3 },
  ] as const)("applies overlap: $overlap to work of 80 s", async ({ overlap, ticks, aborted }) => {
    const { world, timetable, minutes, fired, work, flows, node } = await scheduledTree();
    work.takesMs = 80_000;
    await world.settle(timetable.declare("report", { ...everyMinute, overlap, ...target }));
    await world.run(4 * MINUTE);
    expect(minutes()).toEqual(ticks);
    const cancelled = await world.settle<readonly unknown[]>(
      kind === "task" ? tasks(node).list({ state: "cancelled" }) : flows.list({ status: "cancelled" }),
    );
    expect(cancelled).toHaveLength(aborted);
    const gaps = fired.slice(1).map(({ startedMs }, place) => startedMs - (fired[place]?.startedMs ?? 0));
    expect(gaps.every((gap) => gap >= 80_000)).toBe(overlap === "skip" || overlap === "queue");
  });

  test.each([
    { missed: "all", ticks: [1, 2, 3, 4, 5] },
    { missed: "latest", ticks: [4, 5] },
    { missed: "skip", ticks: [5] },
  ] as const)("applies missed: $missed after an outage of the root", async ({ missed, ticks }) => {
    const { world, timetable, minutes, stopRoot, startRoot, toNextMinute } = await scheduledTree();
    await world.settle(timetable.declare("report", { ...everyMinute, missed, graceMs: 10_000, ...target }));
    await stopRoot();
    await world.run(4 * MINUTE + 15_000);
    await startRoot();
    await toNextMinute();
    expect(minutes().toSorted((one, other) => one - other)).toEqual(ticks);
    const { recent = [] } = (await world.settle(timetable.get("report"))) ?? {};
    expect(recent.some(({ outcome }) => outcome === "missed")).toBe(missed !== "all");
  });
});

test("a task schedule fires after the process that declared it has ended", async () => {
  const { world, startApp, minutes } = await scheduledTree();
  const script = await startApp("script");
  await world.settle(script.timetable.declare("report", { ...everyMinute, ...targetOf("task") }));
  await world.settle(script.node.stop());
  await world.run(2 * MINUTE);
  expect(minutes()).toEqual([1, 2]);
});

test("a tick that the task queue rejects is shown, and fires once there is capacity", async () => {
  const { world, timetable, node, minutes } = await scheduledTree({ tasks: { tasksMax: 1 } });
  const { id, result } = await world.settle(tasks(node).create({ type: "unhandled" }));
  result.catch(() => {});
  await world.settle(timetable.declare("report", { ...everyMinute, ...targetOf("task") }));
  await world.run(MINUTE);
  expect((await world.settle(timetable.get("report")))?.problem).toContain("tasksMax");
  await expect(world.settle(timetable.runNow("report"))).rejects.toMatchObject({ reason: "TOO_MANY_TASKS" });
  await world.settle(tasks(node).cancel(id));
  await world.run(20_000);
  expect(minutes()).toEqual([1]);
  expect((await world.settle(timetable.get("report")))?.problem).toBeNull();
});

test("a workflow schedule waits for a process that can start it, and says so", async () => {
  const { world, timetable, node, startApp, minutes } = await scheduledTree();
  await world.settle(timetable.declare("report", { ...everyMinute, ...targetOf("workflow") }));
  await world.settle(node.stop());
  await world.run(MINUTE);
  const operator = world.client({ name: "operator" });
  await world.settle(operator.ready());
  expect((await world.settle(schedules(operator).get("report")))?.problem).toContain("schedules(node, { workflows })");
  await expect(world.settle(schedules(operator).runNow("report"))).rejects.toMatchObject({ reason: "NO_DISPATCHER" });
  await startApp("next");
  await world.run(5_000);
  expect(minutes()).toEqual([1]);
});

test.each(KINDS)("many %s schedules that are due together each fire once", async (kind) => {
  const { world, timetable, fired } = await scheduledTree();
  const names = Array.from({ length: 120 }, (_, index) => `tenant-${String(index).padStart(3, "0")}`);
  await world.settle(
    Promise.all(names.map((name) => timetable.declare(name, { ...everyMinute, ...targetOf(kind, name) }))),
  );
  await world.run(MINUTE + 10_000);
  expect(fired.map(({ input }) => String(input)).toSorted()).toEqual(names);
  const listed = await world.settle(timetable.list({ after: "tenant-009", limit: 105 }));
  expect(listed.map(({ name }) => name)).toEqual(names.slice(10, 115));
  expect(await world.settle(timetable.list({ prefix: "tenant-11" }))).toHaveLength(10);
});

test("list gives the next times in the schedule's time zone", async () => {
  const { world, timetable } = await scheduledTree();
  await world.settle(timetable.declare("report", { cron: "0 9 * * MON", timeZone: "Asia/Tokyo", ...targetOf("task") }));
  const [schedule] = await world.settle(timetable.list({ nextTimes: 2 }));
  expect(schedule?.nextTimesMs).toEqual([Date.parse("2023-11-20T00:00Z"), Date.parse("2023-11-27T00:00Z")]);
  expect(schedule?.target).toEqual({ kind: "task", name: "report" });
});

test("declared tasks and workflows have their input typed, validated and completed", async () => {
  const { world, timetable, fired } = await scheduledTree();
  const signature = operation({
    input: z.object({ pages: z.number(), format: z.string().default("pdf") }),
    output: z.void(),
  });
  const task = declareTask("report", signature, { priority: 3 });
  const declared = workflow("reports", signature)
    .step("report", stepType("report", operation<string, void>()), ({ variable }) => ({ input: variable("format") }))
    .build();
  // @ts-expect-error -- pages is a number
  await expect(timetable.declare("a", { ...everyMinute, task, input: { pages: "3" } })).rejects.toThrow("pages");
  // @ts-expect-error -- pages is missing
  await expect(timetable.declare("b", { ...everyMinute, workflow: declared, variables: {} })).rejects.toThrow("pages");
  await world.settle(timetable.declare("a", { ...everyMinute, task, input: { pages: 3 } }));
  await world.settle(timetable.declare("b", { ...everyMinute, workflow: declared, variables: { pages: 3 } }));
  await world.run(MINUTE);
  expect(fired.map(({ input }) => input)).toEqual([{ pages: 3 }, "pdf"]);
});

test("a call without a root ends at its timeout", async () => {
  const { world, timetable, stopRoot } = await scheduledTree();
  await stopRoot();
  const declared = timetable.declare("report", { ...everyMinute, ...targetOf("task") }, { timeoutMs: 500 });
  await expect(world.settle(declared)).rejects.toMatchObject({ name: "WaitTimeoutError" });
});

describe("bad input", () => {
  const task = { type: "report" };
  test.each<[object, string, unknown, string]>([
    [{ cron: "61 * * * *", task }, "cron", "61 * * * *", "minute"],
    [{ cron: "* * *", task }, "cron", "* * *", "five"],
    [{ cron: "0 0 31 2 *", task }, "cron", "0 0 31 2 *", "a date that exists"],
    [{ cron: "2030-01-01T00:00:00", task }, "cron", "2030-01-01T00:00:00", "cron expression"],
    [{ cron: 5, task }, "cron", 5, "cron expression"],
    [{ ...everyMinute, timeZone: "Europe/Berlim", task }, "timeZone", "Europe/Berlim", "IANA"],
    [{ everyMs: MINUTE, timeZone: "UTC", task }, "timeZone", "UTC", "left out"],
    [{ everyMs: 0, task }, "everyMs", 0, "from 100"],
    [{ ...everyMinute, everyMs: MINUTE, task }, "cron", "* * * * *", "not both"],
    [{ task }, "cron", undefined, "everyMs"],
    [everyMinute, "task", undefined, "workflow"],
    [{ ...everyMinute, overlap: "forbid", task }, "overlap", "forbid", "skip"],
    [{ ...everyMinute, overlap: "skip", missed: "all", task }, "overlap", "skip", "queue"],
    [{ ...everyMinute, task: { ...task, id: "one" } }, "task.id", "one", "each tick"],
    [{ ...everyMinute, task: { ...task, priority: 10 } }, "task.priority", 10, "0 to 9"],
  ])("%j is rejected with field, value and rule", async (options, option, value, rule) => {
    const { world, timetable } = await scheduledTree();
    const rejection = { name: "InvalidOptionError", option, value, rule: expect.stringContaining(rule) as string };
    await expect(world.settle(timetable.declare("report", options as never))).rejects.toMatchObject(rejection);
    expect(await world.settle(timetable.list())).toEqual([]);
  });

  test("what only the root or the workflows can judge is rejected at declaration, too", async () => {
    const { world, timetable } = await scheduledTree({ tasks: { valueBytesMax: 100 }, schedules: { schedulesMax: 1 } });
    const declare = (name: string, target: object) =>
      world.settle(timetable.declare(name, { ...everyMinute, ...target } as never));
    await expect(declare("a", targetOf("task", "x".repeat(200)))).rejects.toMatchObject({ reason: "TOO_LARGE" });
    await expect(declare("a", { workflow: "undefined-workflow" })).rejects.toThrow("undefined-workflow");
    await declare("a", targetOf("task"));
    await expect(declare("b", targetOf("task"))).rejects.toMatchObject({ reason: "TOO_MANY_SCHEDULES" });
  });
});
