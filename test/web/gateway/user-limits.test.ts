/** The rate limits of the gateway, on a clock that the test moves. */
import { expect, it } from "vitest";
import type { Clock } from "../../../src/base/time/clock.js";
import type { GatewaySettings } from "../../../src/web/gateway/options.js";
import { UserLimits } from "../../../src/web/gateway/user-limits.js";

/** Returns a function that tries so many events at a time, and counts those that pass. */
function limitedTo(eventsPerSecondMax: number): (atMs: number, count: number) => number {
  let nowMs = 0;
  const { events } = new UserLimits({ now: () => nowMs } as Clock, { eventsPerSecondMax } as GatewaySettings);
  return (atMs, count) => {
    nowMs = atMs;
    for (let passed = 0; passed < count; passed++) {
      try {
        events.take("ann", 1);
      } catch {
        return passed;
      }
    }
    return count;
  };
}

it.each([1, 2, 3, 7, 100])(
  "lets %i events pass at once, and one more only when its share of a second is over",
  (max) => {
    const passing = limitedTo(max);
    const shareMs = 1_000 / max;
    expect(passing(0, max + 1)).toBe(max);
    expect(passing(1, 1)).toBe(0);
    expect(passing(shareMs - 1, 1)).toBe(0);
    expect(passing(shareMs, 2)).toBe(1);
    expect(passing(shareMs + 1_000, max + 1)).toBe(max);
  },
);
