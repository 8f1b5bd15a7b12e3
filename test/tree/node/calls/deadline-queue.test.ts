import { expect, test } from "vitest";
import { SimulatedClock } from "../../../../src/testing/index.js";
import { Deadlines } from "../../../../src/tree/calls/deadlines.js";

test("each call expires at its time, and a timeout visits only a few of a thousand pending calls", async () => {
  const clock = new SimulatedClock();
  const pending = new Map<string, number>();
  const lateMs: number[] = [];
  let visits = 0;
  const deadlines = new Deadlines({
    clock,
    pendingIds: () => pending.keys(),
    dueAtMs: (id) => {
      visits++;
      return pending.get(id) ?? Infinity;
    },
    expire: (id, nowMs) => {
      lateMs.push(nowMs - (pending.get(id) ?? NaN));
      pending.delete(id);
    },
  });
  const add = (number: number): void => {
    const atMs = clock.now() + (number % 7 === 0 ? 50 : 1_500);
    pending.set(String(number), atMs);
    deadlines.cover(String(number), atMs);
    if (number % 4 === 3) pending.delete(String(number - 1));
  };
  for (let number = 0; number < 4_000; number++) clock.setTimeout(() => add(number), number);
  await clock.advance(6_000);
  expect(lateMs).toEqual(Array.from({ length: 3_000 }, () => 0));
  expect(visits / lateMs.length).toBeLessThan(10);
});
