import { expect, it } from "vitest";
import { spokenDuration } from "../../machines/state/spoken-duration.js";

it.each([
  [-5, "0 ms"],
  [250.4, "250 ms"],
  [999.7, "1 s"],
  [1_500, "1.5 s"],
  [52_444, "52 s"],
  [60_000, "1 min"],
  [90_000, "90 s"],
  [150_000, "2.5 min"],
  [3_600_000, "1 h"],
  [86_400_000, "1 day"],
  [259_300_000, "3 days"],
])("says %d ms as %s", (ms, text) => {
  expect(spokenDuration(ms)).toBe(text);
});
