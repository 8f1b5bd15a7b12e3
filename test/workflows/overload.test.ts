/** More runs than `runsMax` can take, in virtual time. */
import { describe, expect, it } from "vitest";
import { sequential, type StepContext, type Workflow, workflows, workSteps } from "../../src/workflows.js";
import { hostedTree } from "../coordination/kit.js";
import { sample } from "../support/sample.js";
import { fail } from "./conformance/stage.js";

const work = (id: string, ms = 1_000) => ({ id, type: "work", input: ms });
const render = { id: "render", needs: ["gpu"], input: 100_000 };

async function overloaded(runsMax: number) {
  const { world, a, b } = await hostedTree();
  const { clock } = world;
  const begun: string[] = [];
  const atWork = { now: 0, most: 0 };
  const wait = ({ input }: StepContext<number>) => new Promise<void>((resolve) => clock.setTimeout(resolve, input));
  const executors = {
    work: async (context: StepContext<number>) => {
      begun.push(context.stepId);
      atWork.now += 1;
      atWork.most = Math.max(atWork.most, atWork.now);
      await wait(context);
      atWork.now -= 1;
    },
    down: (context: StepContext<number>) => wait(context).then(() => fail()),
    flaky: ({ attempt }: StepContext) => attempt > 1 || fail(),
  };
  const flows = workflows(a, { runsMax, executors });
  const api = workflows(b, { runsMax: 0 });
  await world.settle(workSteps(b, { render: wait, upscale: wait }, { capabilities: ["gpu"], slots: 1 }));
  await world.settle(workSteps(b, { mail: wait }, { capabilities: ["smtp"], slots: 1 }));
  const start = (workflow: Workflow, length = 1, at = flows) =>
    world.settle(Promise.all(Array.from({ length }, () => at.start(workflow))));
  const runs = async (status: "completed" | "failed") =>
    (await world.settle(flows.list({ status, parent: null }))).length;
  const starts = (stepId: string) => begun.filter((each) => each === stepId).length;
  return { world, clock, flows, api, atWork, start, runs, starts };
}

describe("runs that have begun", () => {
  const ship = { id: "ship", workflow: [work("pack")], timeoutMs: 8_000 };
  const flaky = { id: "flaky", retry: { initialDelayMs: 500, jitter: 0 } };

  it.each([
    ["a child", [ship]],
    ["a grandchild", [{ id: "outer", workflow: [ship] }]],
    ["a short retry", [flaky, work("pack")]],
    ["a long sleep", [{ id: "nap", sleep: 8_000 }, work("pack")]],
  ])("complete at 90 percent of the capacity under three times the load, with %s", async (_, rest) => {
    const { clock, flows, runs } = await overloaded(2);
    const order = sequential(work("charge"), ...rest);
    for (let index = 0; index < 120; index += 1) clock.setTimeout(() => void flows.start(order), 333 * index);
    await clock.advance(40_000);
    expect(await runs("failed")).toBe(0);
    expect(await runs("completed")).toBeGreaterThanOrEqual(0.9 * 40);
  });

  it("pass their slot to their child, ahead of the runs of the same millisecond", async () => {
    const { clock, start, runs } = await overloaded(1);
    await start(sequential(work("charge", 10_000), ship), 3);
    await clock.advance(35_000);
    expect(await runs("completed")).toBe(3);
  });

  it.each(sample([1, 4], 1))("share %i slots with new runs while they keep retrying", async (runsMax) => {
    const { clock, start, runs } = await overloaded(runsMax);
    const retry = { maxAttempts: 1_000, initialDelayMs: 6_000, maxDelayMs: 6_000 };
    await start([{ id: "down", input: 2_000, retry }], 5 * runsMax);
    await clock.advance(30_000);
    await start([work("welcome")], 3);
    await clock.advance(30_000);
    expect(await runs("completed")).toBe(3);
  });

  it.each(sample([4, 1], 1))("share %i slots between two large fan-outs and new runs", async (runsMax) => {
    const { clock, start, runs, starts } = await overloaded(runsMax);
    await start([{ id: "rows", workflow: [work("row")], map: { over: Array(100).fill(0) } }], 2);
    await clock.advance(2_000);
    await start([work("welcome")], 40);
    const rowsBefore = starts("row");
    await clock.advance(12_000);
    expect(await runs("completed")).toBeGreaterThanOrEqual(4 * runsMax);
    expect(starts("row") - rowsBefore).toBeGreaterThanOrEqual(3 * runsMax);
  });
});

describe("a run whose task waits for a worker", () => {
  it("gives way after five seconds, to local steps and to tasks for other workers", async () => {
    const { clock, api, start, runs } = await overloaded(3);
    await start([render], 6);
    await start([work("welcome", 10)]);
    await start([{ id: "mail", needs: { smtp: true }, input: 10 }], 1, api);
    await clock.advance(4_500);
    expect(await runs("completed")).toBe(0);
    await clock.advance(1_500);
    expect(await runs("completed")).toBe(2);
  });

  it.each([
    ["the same task", render],
    ["another task for the same capability", { id: "upscale", needs: { gpu: true } }],
    ["a child with that task", { id: "child", workflow: [render] }],
    ["a child whose steps are unknown", { id: "child", workflow: "film" }],
  ])("keeps out a run that later has %s", async (_, step) => {
    const { world, clock, flows, start, starts } = await overloaded(3);
    await world.settle(flows.define({ name: "film", steps: [render] }));
    await start([render], 3);
    await start(sequential(work("charge"), step));
    await clock.advance(7_000);
    await start(sequential(work("charge"), step));
    await clock.advance(2_000);
    expect(starts("charge")).toBe(0);
  });

  it("gives way to an undo", async () => {
    const { world, clock, flows, start, starts } = await overloaded(2);
    const charge = { ...work("charge", 10), undo: { type: "work", input: 10 } };
    const [id = ""] = await start(sequential(charge, { id: "approve", signal: "approval" }, render));
    await start([render], 4);
    await clock.advance(1_000);
    await world.settle(flows.cancel(id));
    await clock.advance(6_000);
    expect(starts("charge[undo]")).toBe(1);
  });

  it("waits for a slot before its next step, while its own is in use", async () => {
    const { clock, atWork, start, starts } = await overloaded(2);
    await start([{ ...render, input: 8_000 }]);
    await start(sequential({ ...render, input: 10 }, work("publish")));
    await start([work("long", 10_000)], 4);
    await clock.advance(18_000);
    expect([starts("publish"), atWork.most]).toEqual([1, 2]);
  });
});
