/** A user's clock as the runtime relies on it. */
import { expect, test } from "vitest";
import { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";
import type { Clock } from "../../../src/base/time/clock.js";
import { steadyClock } from "../../../src/base/time/steady-clock.js";
import { collectUncaught } from "../../support/uncaught.js";

function clockAt(now: () => number): Clock {
  const clock = new SimulatedClock();
  return steadyClock({
    now,
    wallNow: now,
    setTimeout: () => {
      throw new Error("no timers");
    },
    clearTimeout: () => {},
    defer: (callback) => clock.defer(callback),
  });
}

test("goes on from where it was when the given one goes back", () => {
  const given = [100, 150, 20, 30, 30];
  const clock = clockAt(() => given.shift() ?? 0);
  expect([1, 2, 3, 4, 5].map(() => clock.now())).toEqual([100, 150, 150, 160, 160]);
});

test("goes on with the process's own while the given one fails, which is told once", async () => {
  let now: () => number = () => 1_000;
  const surfaced = await collectUncaught(async () => {
    const clock = clockAt(() => now());
    expect(clock.now()).toBe(1_000);
    now = () => NaN;
    const meanwhileMs = clock.now();
    expect(meanwhileMs).toBeGreaterThanOrEqual(1_000);
    expect(meanwhileMs).toBeLessThan(60_000);
    expect(clock.now()).toBeGreaterThanOrEqual(meanwhileMs);
    now = () => 5;
    expect(clock.now()).toBeGreaterThanOrEqual(meanwhileMs);
    await new Promise<void>((resolve) => void clock.setTimeout(resolve, 1));
    clock.clearTimeout(clock.setTimeout(() => expect.fail("it was cleared"), 1));
  });
  expect(surfaced).toEqual([new TypeError("it returned the time NaN")]);
});

test("is made once for each clock, and of none twice", () => {
  const given = new SimulatedClock();
  const steady = steadyClock(given);
  expect([steadyClock(given), steadyClock(steady)]).toEqual([steady, steady]);
});
