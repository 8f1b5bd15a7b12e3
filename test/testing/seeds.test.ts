/** The test suite's own randomness is fixed, so that one commit cannot pass and then fail. */
import * as fc from "fast-check";
import { expect, it } from "vitest";

it("gives properties the same inputs in every run", () => {
  expect(fc.sample(fc.integer(), 20)).toEqual(fc.sample(fc.integer(), 20));
});

const drawn = new Set<number>();

it("gives a test the same Math.random() whenever it runs", { repeats: 2 }, () => {
  drawn.add(Math.random());
  expect(drawn.size).toBe(1);
});
