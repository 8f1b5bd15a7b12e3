/** An application wraps its handlers, which must not hide their waits from the monitor of slots. */
import { expect, it } from "vitest";
import { type App, startApp } from "../../src/app.js";
import { SimulatedClock } from "../../src/testing/world/simulated-clock.js";
import { double, recorder } from "./shop.js";

it("names a declared handler that holds the slot which it waits for", async () => {
  const clock = new SimulatedClock();
  const settle = async <Value>(promise: Promise<Value>): Promise<Value> => {
    const [value] = await Promise.all([promise, clock.advance(5_000)]);
    return value;
  };
  const { logger, warnings } = recorder();
  const tasks = double.handler(async ({ input }) => await (await app.tasks.create(double, input)).result, { slots: 1 });
  const app: App = await settle(startApp({ name: "shop", storage: "memory", clock, logger, tasks }));
  await settle(app.tasks.create(double, 1));
  await clock.advance(35_000);
  expect(warnings).toMatchObject([{ event: "tasks.slotsHeld" }]);
  await settle(app.stop({ timeoutMs: 1_000 }));
});
