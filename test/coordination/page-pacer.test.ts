/** The pages of a list grow only while they arrive quickly, because a long page would hold up a slow link. */
import { expect, test } from "vitest";
import { sleep } from "../../src/base/async/sleep.js";
import { PagePacer } from "../../src/coordination/client/page-pacer.js";
import { World } from "../tree/node/kit.js";

test.for([
  { durationsMs: [10, 10, 10, 10, 10, 10], factors: [1, 2, 4, 8, 10, 10] },
  { durationsMs: [1_500, 1_500, 1_500], factors: [1, 1, 1] },
  { durationsMs: [50, 50, 150, 300, 300, 300], factors: [1, 2, 4, 4, 2, 1] },
])("pages that take $durationsMs ms have the factors $factors", async ({ durationsMs, factors }) => {
  const world = new World();
  const pacer = new PagePacer(world.node({ path: "shop" }), 49_152);
  const asked: number[] = [];
  for (const durationMs of durationsMs) {
    const page = pacer.read(({ pageFactor = 1 }) => {
      asked.push(pageFactor);
      return sleep(world.clock, durationMs);
    });
    await world.settle(page);
  }
  expect(asked).toEqual(factors);
});
