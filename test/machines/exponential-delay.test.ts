import { expect, it } from "vitest";
import { exponentialDelayMs } from "../../machines/state/exponential-delay.js";

it("multiplies the delay by the base until it reaches the maximum", () => {
  expect([0, 1, 2, 3].map((exponent) => exponentialDelayMs(10, 50, exponent))).toEqual([10, 20, 40, 50]);
  expect([0, 1, 2, 3].map((exponent) => exponentialDelayMs(10, 50, exponent, 1.5))).toEqual([10, 15, 22.5, 33.75]);
});

it("stays finite after any number of failures", () => {
  expect(exponentialDelayMs(10, 50, 5_000)).toBe(50);
  expect(exponentialDelayMs(0, 50, 5_000)).toBe(0);
});
