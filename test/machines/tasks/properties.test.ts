/** The board in random sequences of what may happen: what always holds does, and nothing is left of what has ended. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { happening, RandomRun } from "./random-run.js";

const RUNS = Number(process.env["FUZZ_RUNS"] ?? 200);

it("each task has one owner at most, none waits for nothing, no limit is passed, and nothing is left", () => {
  let completed = 0;
  fc.assert(
    fc.property(fc.array(happening, { maxLength: 100, size: "max" }), (happenings) => {
      const run = new RandomRun();
      for (const each of happenings) run.take(each);
      run.end();
      completed += run.completed;
    }),
    { numRuns: RUNS },
  );
  expect(completed).toBeGreaterThan(RUNS / 2);
});
