import { afterEach, beforeEach, expect, it, vi } from "vitest";
import type { Clock } from "../../../src/base/time/clock.js";
import { steadyClock } from "../../../src/base/time/steady-clock.js";
import { TimingWheel } from "../../../src/base/time/timing-wheel.js";

const YEAR_MS = 365 * 86_400_000;

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] }));
afterEach(() => void vi.useRealTimers());

it.each([121_000, 180_000, 2 ** 31, YEAR_MS])("the wheel fires a timeout of %i ms once, and not early", (delayMs) => {
  const wheel = new TimingWheel();
  const [kept, cleared] = [vi.fn<() => void>(), vi.fn<() => void>()];
  wheel.add(kept, delayMs);
  wheel.remove(wheel.add(cleared, delayMs));
  vi.advanceTimersByTime(delayMs - 1);
  expect(kept).not.toHaveBeenCalled();
  vi.advanceTimersByTime(200);
  expect([kept.mock.calls.length, cleared.mock.calls.length, wheel.size, vi.getTimerCount()]).toEqual([1, 0, 0, 0]);
});

it("distant timeouts do not wake the process", () => {
  const wheel = new TimingWheel();
  for (let each = 0; each < 1_000; each += 1) wheel.add(() => {}, YEAR_MS + each * 977);
  const startMs = performance.now();
  vi.advanceTimersToNextTimer();
  expect(performance.now() - startMs).toBeGreaterThan(3_600_000);
});

it("a user's clock on native timers runs a timeout of a year, which can be cleared", () => {
  const native: Clock = {
    now: () => performance.now(),
    wallNow: () => 0,
    setTimeout: (callback, delayMs) => setTimeout(callback, delayMs),
    clearTimeout: (timer) => clearTimeout(timer as NodeJS.Timeout),
    defer: (callback) => callback(),
  };
  const clock = steadyClock(native);
  const [kept, cleared] = [vi.fn<() => void>(), vi.fn<() => void>()];
  clock.setTimeout(kept, YEAR_MS);
  const timer = clock.setTimeout(cleared, YEAR_MS);
  vi.advanceTimersByTime(YEAR_MS - 1);
  clock.clearTimeout(timer);
  expect(kept).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect([kept.mock.calls.length, cleared.mock.calls.length]).toEqual([1, 0]);
});
