/** Runs after the wall clock was wrong for a moment and has been corrected. */
import { expect, it, vi } from "vitest";
import { workflows, type WorkflowsOptions } from "../../src/workflows.js";
import { orchestrated, settling } from "./kit.js";

const HOUR_MS = 3_600_000;

async function withWrongClock(options: WorkflowsOptions = {}) {
  const tree = await orchestrated(options);
  const { clock } = tree.world;
  const wallNow = clock.wallNow.bind(clock);
  /** Runs `work` while the clock is off by so much. */
  const during = async (offsetMs: number, work: () => Promise<unknown>): Promise<void> => {
    const wrong = vi.spyOn(clock, "wallNow").mockImplementation(() => wallNow() + offsetMs);
    await work();
    await tree.world.run(500);
    wrong.mockRestore();
  };
  return { ...tree, during };
}

it("starts a run that was queued while the clock was ahead, also behind sleeping runs", async () => {
  const { world, flows, during, b, executors } = await withWrongClock({ runsMax: 0 });
  for (let count = 0; count < 5; count += 1) await flows.start([{ id: "nap", sleep: HOUR_MS }]);
  await during(9 * HOUR_MS, () => flows.start({ steps: [{ id: "echo" }], output: {} }, { id: "ready" }));
  const other = settling(world, workflows(b, { executors, pollMs: 2_000 }));
  await world.run(70_000);
  expect((await other.get("ready")).status).toBe("completed");
});

it("keeps a sleep, and times the next one correctly, after the clock was behind", async () => {
  const { world, flows, during, stepsOf } = await withWrongClock();
  const id = await flows.start([
    { id: "first", sleep: 10_000 },
    { id: "second", sleep: 10_000, dependencies: ["first"] },
  ]);
  await during(-9 * HOUR_MS, () => flows.pause(id).then(() => flows.resume(id)));
  await world.run(15_000);
  expect(await stepsOf(id)).toEqual({ first: "completed", second: "waiting" });
  await world.run(6_000);
  expect((await flows.get(id)).status).toBe("completed");
});

it("times out an attempt on time that began while the clock was ahead", async () => {
  const { world, flows, during, stepsOf } = await withWrongClock();
  await during(9 * HOUR_MS, () => flows.start([{ id: "forever", timeoutMs: 5_000 }], { id: "hung" }));
  await world.run(4_000);
  expect(await stepsOf("hung")).toEqual({ forever: "running" });
  await world.run(1_000);
  expect((await flows.get("hung")).steps["forever"]?.error?.code).toBe("TIMED_OUT");
});
