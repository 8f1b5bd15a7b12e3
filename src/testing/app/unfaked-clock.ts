/** The real time of a `testApp`, which goes on while a test runner's fake timers replace the globals. */
import type { Clock } from "../../base/time/clock.js";
import { realClock } from "../../base/time/real-clock.js";
import { TimingWheel } from "../../base/time/timing-wheel.js";

const { performance, setTimeout, clearTimeout } = globalThis;
const wheel = new TimingWheel({ now: () => performance.now(), setTimeout, clearTimeout });

export const unfakedClock: Clock = {
  ...realClock,
  setTimeout: (callback, delayMs) => wheel.add(callback, delayMs),
  clearTimeout: (timer) => wheel.remove(timer),
};
