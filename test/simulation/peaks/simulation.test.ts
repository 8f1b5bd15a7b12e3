import { expect, test } from "vitest";
import { simulatePeak } from "./peak-run.js";

test("a peak replays from its seed", async () => {
  const report = await simulatePeak(1);
  expect(report.broken).toEqual([]);
  expect(await simulatePeak(1)).toEqual(report);
});
