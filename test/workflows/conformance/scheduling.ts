/** When and where runs get an orchestrator, what timeouts count, deploys and retention: on either state. */
import { describe, expect, it, vi } from "vitest";
import { SkippingClock } from "../../../src/testing/index.js";
import { parallel, sequential, type Workflows, workSteps } from "../../../src/workflows.js";
import { FREE_MAX } from "../../../src/workflows/state/state-manager.js";
import { forever, gate, logbook } from "../../tree/node/kit.js";
import { StallFreeClock } from "../../support/stall-free-clock.js";
import { fail, type OpenBackend, openStage, untilSteps } from "./stage.js";

const HOUR = 3_600_000;
const approval = [{ id: "approve", signal: "approval" }];

const untilParked = (flows: Workflows, id: string) =>
  expect.poll(() => flows.get(id)).toMatchObject({ owner: null, isParked: true });

export function testScheduling(open: OpenBackend): void {
  describe("order and room", () => {
    testOrder(open);
  });
  describe("waiting runs", () => {
    testWaiting(open);
  });
  describe("timeouts", () => {
    testTimeouts(open);
  });
  describe("deploys", () => {
    testDeploys(open);
  });
  describe("failures and retention", () => {
    testUpkeep(open);
  });
}

function testOrder(open: OpenBackend): void {
  it("starts queued runs and due timers in the order of their creation", async () => {
    const clock = new SkippingClock();
    const { flows, another } = await openStage(open, { runsMax: 0 }, { clock });
    const begun: string[] = [];
    await flows.start(sequential({ id: "nap", sleep: 1_500_000 }, "a"), { id: "timer" });
    await flows.start(parallel("a"), { id: "z" });
    clock.skip(1_000); // runs that are created in the same millisecond have no order
    await flows.start(parallel("a"), { id: "y" });
    clock.skip(HOUR);
    const worker = await another("worker", { runsMax: 1, executors: { a: ({ runId }) => void begun.push(runId) } });
    await Promise.all(["z", "y", "timer"].map((id) => worker.result(id)));
    expect(begun).toEqual(["timer", "z", "y"]);
  });

  it("finds a due timer and a run of another kind behind more runs than a survey lists", async () => {
    const clock = new SkippingClock();
    const { flows, another, stateOf, root } = await openStage(open, { runsMax: 0 }, { clock });
    await flows.start(sequential({ id: "nap", sleep: HOUR }, "a"), { id: "timer" });
    const fanOut = sequential("forever", { id: "rows", workflow: approval, map: { over: Array(20).fill(0) } });
    await Promise.all(Array.from({ length: FREE_MAX + 5 }, () => flows.start(fanOut)));
    clock.skip(1_000);
    await flows.start(parallel("a"), { id: "last" });
    clock.skip(HOUR);
    const state = stateOf(root);
    const nowMs = Math.ceil(clock.wallNow());
    await state.longQueue?.promote(nowMs);
    const { free } = await state.survey({ id: "idle", types: [], hasRoom: false }, nowMs);
    expect(free.map(({ id }) => id)).toContain("timer");
    expect(await state.longQueue?.count(nowMs)).toBe(FREE_MAX + 7);

    const search = vi.spyOn(state.longQueue, "search");
    const survey = vi.spyOn(state, "survey");
    const first = gate();
    const executors = { a: () => 1, forever: vi.fn<() => Promise<unknown>>(forever).mockReturnValueOnce(first.opened) };
    await another("worker", { state, runsMax: 1, pollMs: 200, executors });
    await expect.poll(() => search.mock.settledResults[0]?.type).toBe("fulfilled");
    const surveys = survey.mock.calls.length;
    await expect.poll(() => survey.mock.calls.length).toBeGreaterThan(surveys + 1);
    first.open();
    expect((await flows.result("last")).status).toBe("completed");
  });

  it("never has more runs at work than runsMax, although their retries are due together", async () => {
    const { flows } = await openStage(open, { runsMax: 2 });
    let [atWork, most] = [0, 0];
    flows.register("a", async ({ attempt }) => {
      if (attempt === 1) fail();
      most = Math.max(most, ++atWork);
      await new Promise((resolve) => setTimeout(resolve, 20));
      atWork -= 1;
    });
    await Promise.all(
      Array.from({ length: 12 }, () => flows.run([{ id: "a", retry: { initialDelayMs: 100, jitter: 0 } }])),
    );
    expect(most).toBeLessThanOrEqual(2);
  });

  it("moves a run between the orchestrators that have its executors, without calling a step unrunnable", async () => {
    const { another } = await openStage(open, { runsMax: 0 });
    await (await another("left", { executors: { a: () => "left" } })).run(parallel("a"));
    await (await another("right", { executors: { b: () => "right" } })).run(parallel("b"));
    const bare = await another("bare");
    await bare.run([{ id: "nap", sleep: 60 }]);
    const { id } = await bare.run(sequential(parallel("a", "b"), { id: "again", type: "a" }));
    expect(JSON.stringify(await bare.history(id))).not.toContain("unrunnable");
  });

  it.each(["pause", "cancel"] as const)("withdraws the steps that wait for a worker at a %s", async (verb) => {
    const { flows, root } = await openStage(open);
    const [begun, first] = [[] as string[], gate()];
    await workSteps(root, { mail: ({ stepId }) => (begun.push(stepId), first.opened) });
    const id = await flows.start([{ id: "mail", needs: [], map: { over: [1, 2, 3] } }]);
    await expect.poll(() => begun).toHaveLength(1);
    await flows[verb](id);
    const status = verb === "pause" ? "pending" : "cancelled";
    await untilSteps(flows, id, { "mail[1]": status, "mail[2]": status });
    first.open();
    await untilSteps(flows, id, { "mail[0]": "completed" });
    expect(begun).toHaveLength(1);
    if (verb === "pause") expect((await flows.resume(id).then(() => flows.result(id))).status).toBe("completed");
  });
}

function testWaiting(open: OpenBackend): void {
  it("parks a parent, and wakes it when a process without executors ends its child", async () => {
    const { flows, another } = await openStage(open, { executors: { a: () => 1 } });
    const id = await flows.start(sequential({ id: "review", workflow: approval }, "a"));
    await untilParked(flows, id);
    const api = await another("api", { runsMax: 0 });
    await api.signal((await api.list({ parent: id }))[0]?.id ?? "", "approval");
    expect((await flows.result(id)).output).toEqual({ a: 1 });
  });

  it("passes a cancellation through a parked parent to its child", async () => {
    const { flows, another } = await openStage(open);
    const id = await flows.start([{ id: "review", workflow: approval }]);
    await untilParked(flows, id);
    await (await another("api", { runsMax: 0 })).cancel(id);
    await expect(flows.result(id)).rejects.toThrow("cancelled");
    expect(await flows.list({ parent: id })).toMatchObject([{ status: "cancelled" }]);
  });

  it("parks a run whose executor is missing, and lists it only for an orchestrator that has one", async () => {
    const { flows, another, stateOf, root } = await openStage(open);
    const id = await flows.start(parallel("rare"));
    await untilParked(flows, id);
    const idle = await stateOf(root).survey({ id: "idle", types: ["other"], hasRoom: false }, Date.now());
    expect(idle).toMatchObject({ owned: [], free: [] });
    await another("able", { executors: { rare: () => 1 } });
    expect((await flows.result(id)).output).toEqual({ rare: 1 });
  });

  it("skips a day of sleeps, in a parent and in its child", async () => {
    const clock = new SkippingClock();
    const { flows } = await openStage(open, { executors: { a: () => 1 } }, { clock });
    const child = sequential({ id: "nap", sleep: 23 * HOUR }, "a");
    const id = await flows.start(sequential({ id: "nap", sleep: HOUR }, { id: "child", workflow: child }, "a"));
    await clock.advance(flows, 23 * HOUR);
    expect((await flows.get(id)).steps).toMatchObject({ nap: { status: "completed" }, child: { status: "running" } });
    await clock.advance(flows, HOUR);
    expect((await flows.get(id)).status).toBe("completed");
  });
}

function testTimeouts(open: OpenBackend): void {
  it("gives a step its whole timeout after a slow commit", async () => {
    const clock = new SkippingClock();
    const { another, stateOf, root } = await openStage(open, { runsMax: 0 }, { clock });
    const state = stateOf(root);
    const commit = state.commit.bind(state);
    vi.spyOn(state, "commit").mockImplementationOnce((next) => commit(next).finally(() => clock.skip(2 * HOUR)));
    const flows = await another("slow", { state, executors: { a: forever } });
    const id = await flows.start([{ id: "a", timeoutMs: HOUR }]);
    await expect.poll(async () => (await flows.get(id)).steps["a"]?.dueMs).toBeGreaterThan(clock.wallNow());
    clock.skip(HOUR);
    await expect(flows.result(id)).rejects.toThrow("timeoutMs");
  });

  it.each([
    ["in time", 0, "completed"],
    ["too late", 2 * HOUR, "failed"],
  ])("judges a task and a child that ended %s while no orchestrator was up", async (_, delayMs, status) => {
    const clock = new SkippingClock();
    const { flows, another, root } = await openStage(open, {}, { clock });
    const [begun, finish] = [gate(), gate()];
    const worker = await workSteps(root, { task: () => (begun.open(), finish.opened) });
    const id = await flows.start([
      { id: "task", needs: [], totalTimeoutMs: HOUR },
      { id: "child", workflow: approval, timeoutMs: HOUR },
    ]);
    await begun.opened;
    await expect.poll(() => flows.list({ parent: id })).toHaveLength(1);
    await flows.close();
    clock.skip(delayMs);
    const api = await another("api", { runsMax: 0 });
    await api.signal((await api.list({ parent: id }))[0]?.id ?? "", "approval");
    finish.open();
    await worker.close();
    clock.skip(2 * HOUR);
    await untilSteps(await another("next"), id, { task: status, child: status });
  });
}

function testDeploys(open: OpenBackend): void {
  it("follows a deploy, ignores an old process that restarts, and follows a rollback", async () => {
    const { flows: api, another } = await openStage(open, { runsMax: 0 });
    const deploy = async (id: string, step: string): Promise<Workflows> => {
      const flows = await another(id);
      await flows.define({ name: "order", steps: parallel(step) });
      return flows;
    };
    const deployed = async () => (await api.get(await api.create("order"))).definition.steps[0]?.id;
    const first = await deploy("first", "old");
    const newer = await deploy("newer", "new");
    const restarted = await deploy("restarted", "old");
    expect(await deployed()).toBe("new");
    await newer.close();
    expect(await deployed()).toBe("old");
    // While no process runs, the name keeps its last meaning.
    await restarted.define({ name: "order", steps: parallel("old") });
    await Promise.all([first.close(), restarted.close()]);
    expect(await deployed()).toBe("old");
  });
}

function testUpkeep(open: OpenBackend): void {
  it("logs each failed attempt once, with its stack", async () => {
    const { lines, logger } = logbook();
    const { flows } = await openStage(open, { executors: { bad: () => fail("broken"), forever } }, { logger });
    const steps = [
      { id: "bad", retry: { maxAttempts: 2, initialDelayMs: 0 } },
      { id: "forever", timeoutMs: 200 },
    ];
    await expect(flows.run(steps, { id: "r" })).rejects.toThrow("broken");
    await flows.updateStep("r", "bad", { status: "failed" });
    const logged = (stepId: string) =>
      lines.filter((line) => line["event"] === "step.failed" && line["stepId"] === stepId);
    const err = { stack: expect.stringContaining("stage.ts") };
    expect(logged("bad")).toMatchObject([
      { runId: "r", attempt: 1, willRetry: true, err },
      { attempt: 2, willRetry: false, err },
    ]);
    expect(logged("forever")).toMatchObject([{ err: { code: "TIMED_OUT" } }]);
  });

  it("prunes in step with the runs that end", async () => {
    const { flows } = await openStage(open, { retention: { endedMax: 2 }, executors: { a: () => 1 } });
    for (let count = 0; count < 12; count += 1) await flows.run(parallel("a"));
    await expect.poll(async () => (await flows.list()).length).toBeLessThanOrEqual(3);
  });

  it("keeps a run whose child has a failed undo", async () => {
    const { flows } = await openStage(open, { executors: { a: () => 1, bad: () => fail() } });
    const child = sequential({ id: "a", undo: { type: "bad", retry: { maxAttempts: 1 } } }, "bad");
    await expect(flows.run([{ id: "child", workflow: child }])).rejects.toThrow("failed");
    expect([await flows.prune({ endedMax: 0 }), (await flows.list()).length]).toEqual([0, 2]);
  });

  it("prunes before a short-lived process closes", async () => {
    // close() waits out the grace period of 800 ms, and gives up pruning after two seconds.
    let probe = async (): Promise<unknown> => null;
    await using clock = new StallFreeClock(() => probe());
    const { flows, another, effects } = await openStage(open, { runsMax: 0 }, { clock });
    probe = effects;
    const job = await another("job", { retention: { endedMax: 1 }, pollMs: 200, executors: { a: () => 1 } });
    await Promise.all([1, 2, 3].map(() => job.run(parallel("a"))));
    await job.close();
    expect(await flows.list()).toHaveLength(1);
  });
}
