/** Alarms for a wall-clock time: when they ring, and how many timers they need meanwhile. */
import { expect, test } from "vitest";
import { WallAlarm, type WallAlarmOptions } from "../../../src/actors/shard/residents/wall-alarm.js";
import { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";

const DAY_MS = 86_400_000;

class SettableClock extends SimulatedClock {
  behindMs = 0;

  override wallNow(): number {
    return super.wallNow() - this.behindMs;
  }
}

/** `rings` collects the monotonic times at which the alarm rings. */
function alarmIn(clock: SimulatedClock, delayMs: number, options?: WallAlarmOptions) {
  const rings: number[] = [];
  const alarm = new WallAlarm(clock, () => rings.push(clock.now()), options);
  alarm.setBy(clock.wallNow() + delayMs);
  return { alarm, rings };
}

test.each([1_000, 60_000])("distant alarms that check every %i ms share one timer", async (checkMs) => {
  const clock = new SimulatedClock();
  for (let index = 0; index < 100; index++) alarmIn(clock, DAY_MS + index, { checkMs });
  await clock.advance(10 * checkMs);
  expect({ fired: clock.steps, pending: clock.pending }).toEqual({ fired: 10, pending: 1 });
});

test("each alarm rings once at its exact time, and leaves no timer", async () => {
  const clock = new SimulatedClock();
  alarmIn(clock, 9_000);
  await clock.advance(300);
  const delaysMs = [7_777, 0, 999, 1_000, 1_001, 1_700, 2_500];
  const alarms = delaysMs.map((delayMs) => alarmIn(clock, delayMs));
  await clock.advance(8_700);
  expect(alarms.map(({ rings }) => rings)).toEqual(delaysMs.map((delayMs) => [300 + delayMs]));
  expect(clock.pending).toBe(0);
});

test("alarms follow a jump of the date within their own checkMs", async () => {
  const clock = new SimulatedClock();
  const alarms = [alarmIn(clock, DAY_MS, { checkMs: 60_000 }), alarmIn(clock, DAY_MS), alarmIn(clock, DAY_MS + 4_321)];
  clock.skip(DAY_MS);
  await clock.advance(60_000);
  expect(alarms.map(({ rings }) => rings)).toEqual([[60_000], [1_000], [4_321]]);
});

test.each([500, 5_000])("an alarm in %i ms waits for a date that was set back", async (delayMs) => {
  const clock = new SettableClock();
  const { rings } = alarmIn(clock, delayMs);
  clock.behindMs = 10_000;
  await clock.advance(20_000);
  expect(rings).toEqual([10_000 + delayMs]);
});

test("a distant alarm moves only to an earlier time", async () => {
  const clock = new SimulatedClock();
  const { alarm, rings } = alarmIn(clock, 8_000);
  alarm.setBy(clock.wallNow() + 3_000);
  alarm.setBy(clock.wallNow() + 5_000);
  await clock.advance(10_000);
  expect(rings).toEqual([3_000]);
});

test("clearing an alarm leaves the others set", async () => {
  const clock = new SimulatedClock();
  const cleared = alarmIn(clock, 3_000);
  const kept = alarmIn(clock, 5_000);
  cleared.alarm.clear();
  await clock.advance(10_000);
  expect([cleared.rings, kept.rings]).toEqual([[], [5_000]]);
});

test("the shared timer stops with the last alarm, and starts with the next", async () => {
  const clock = new SimulatedClock();
  alarmIn(clock, DAY_MS).alarm.clear();
  expect(clock.pending).toBe(0);
  const { rings } = alarmIn(clock, 5_000);
  await clock.advance(5_000);
  expect(rings).toEqual([5_000]);
});
