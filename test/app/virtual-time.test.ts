/** A whole application with `storage: "memory"` and the clocks of `fractal-tree/testing`. */
import { expect, it } from "vitest";
import { type App, startApp } from "../../src/app.js";
import { Closers } from "../../src/app/closers.js";
import { sleep } from "../../src/base/async/sleep.js";
import { SimulatedClock, SkippingClock } from "../../src/testing/index.js";
import { double, recorder, startShop, useShop, welcome } from "./shop.js";

const MEMORY = { name: "shop", storage: "memory" };

async function settled<Value>(clock: SimulatedClock, promise: Promise<Value>): Promise<Value> {
  let isSettled = false;
  const note = (): void => void (isSettled = true);
  promise.then(note, note);
  expect(await clock.runUntil(() => isSettled, { withinMs: 120_000 })).toBe(true);
  return promise;
}

it("runs the shop without a warning, and leaves no timer", async () => {
  const [clock, { logger, warnings }] = [new SimulatedClock(), recorder()];
  const app = await settled(clock, startShop({ ...MEMORY, clock, logger }));
  await settled(clock, useShop(app, 1));
  await settled(clock, app.stop());
  await clock.advance(0);
  expect([await app.ended, warnings, clock.pending, app.health.live]).toEqual(["stopped", [], 0, false]);
});

it("fires a schedule as virtual time passes", async () => {
  const [clock, inputs] = [new SimulatedClock({ wallStartMs: 0 }), [] as number[]];
  const tasks = double.handler(({ input }) => inputs.push(input));
  const schedules = { often: { everyMs: 10_000, task: double, input: 7 } };
  const app = await settled(clock, startApp({ ...MEMORY, clock, tasks, schedules }));
  await clock.advance(35_000);
  expect(inputs).toEqual([7, 7, 7]);
  await settled(clock, app.stop());
});

it("passes a day's sleep of a workflow with a SkippingClock", async () => {
  const clock = new SkippingClock();
  await using app = await startApp({ ...MEMORY, clock, logger: recorder().logger, workflows: { pollMs: 10 } });
  const id = await app.workflows.start([{ id: "coolOff", sleep: 86_400_000 }]);
  await clock.advance(app.workflows, 86_400_000);
  expect((await app.workflows.get(id)).status).toBe("completed");
});

it("lets a running task finish, with the root's services, before the root stops", async () => {
  const [clock, order] = [new SimulatedClock(), [] as string[]];
  const slow = async (): Promise<void> => {
    order.push("started");
    await sleep(clock, 8_000);
    await app.store.put("done", true);
    order.push(`finished, root ${app.isRoot}, ready ${app.health.ready}`);
  };
  const { logger, warnings } = recorder();
  const app: App = await settled(clock, startApp({ ...MEMORY, clock, logger, tasks: { slow } }));
  await settled(clock, app.tasks.create({ type: "slow" }));
  await clock.advance(100);
  await settled(clock, Promise.all([app.stop(), app.stop()]));
  expect([...order, app.isRoot]).toEqual(["started", "finished, root true, ready false", false]);
  expect(warnings).toEqual([]);
});

it("aborts a task that outlasts shutdownTimeoutMs", async () => {
  const clock = new SimulatedClock();
  let signal: AbortSignal | undefined;
  const tasks = double.handler((running) => new Promise(() => void ({ signal } = running)));
  const app = await settled(
    clock,
    startApp({ ...MEMORY, clock, tasks, logger: recorder().logger, shutdownTimeoutMs: 3_000 }),
  );
  await settled(clock, app.tasks.create(double, 1));
  await clock.advance(100);
  const stopping = app.stop();
  await clock.advance(2_000);
  expect(signal?.aborted).toBe(false);
  await settled(clock, stopping);
  expect(signal?.aborted).toBe(true);
});

it("stops its root when its node is stopped", async () => {
  const clock = new SimulatedClock();
  const app = await settled(clock, startApp({ ...MEMORY, clock }));
  void app.node.stop();
  expect([await settled(clock, app.ended), app.isRoot]).toEqual(["stopped", false]);
});

it("leaves no timer after a start that fails late", async () => {
  const clock = new SimulatedClock();
  const schedules = { lost: { everyMs: 1_000, workflow: "missing" } };
  await expect(settled(clock, startApp({ ...MEMORY, clock, workflows: {}, schedules }))).rejects.toThrow(/missing/);
  await clock.advance(0);
  expect(clock.pending).toBe(0);
});

it("closes in reverse order, past a failure, a resource that hangs and one that comes late", async () => {
  const [clock, closed, errors] = [new SimulatedClock(), [] as string[], [] as unknown[]];
  const closers = new Closers(clock, (error) => errors.push(error));
  const add = (name: string, close = (): Promise<void> => Promise.resolve()): unknown =>
    closers.add({ close: () => (closed.push(name), close()) });
  add("first");
  add("hangs", () => new Promise(() => {}));
  add("fails", () => Promise.reject(new Error("broken")));
  await settled(clock, closers.closeAll());
  add("late");
  expect(closed).toEqual(["fails", "hangs", "first", "late"]);
  expect(errors).toMatchObject([{ message: "broken" }, { code: "WAIT_TIMED_OUT" }]);
});

/** Only the compiler checks this. */
export function scheduleTypes(): void {
  const [everyMs, workflows] = [1_000, {}];
  void startApp({ ...MEMORY, schedules: { plain: { everyMs, task: { type: "report", input: "any" } } } });
  // @ts-expect-error the input is a number
  void startApp({ ...MEMORY, schedules: { wrong: { everyMs, task: double, input: "four" } } });
  // @ts-expect-error the input is missing
  void startApp({ ...MEMORY, schedules: { wrong: { everyMs, task: double } } });
  // @ts-expect-error the name is a string
  void startApp({ ...MEMORY, workflows, schedules: { wrong: { everyMs, workflow: welcome, variables: { name: 1 } } } });
}
