/** Checks the formulas of docs/reference/nodes.md at a small size. `FULL_CAPACITY=1` runs the plan's own size. */
import { expect, it } from "vitest";
import { CapacityRun, OPERATIONS } from "./capacity.js";

const IS_FULL = process.env["FULL_CAPACITY"] === "1";
const [callers, members] = IS_FULL ? [1_000, 100] : [40, 8];

it.each(IS_FULL ? [10] : [2, 10])("the capacity plan holds at %d calls a second from each caller", async (callRate) => {
  const counts = await new CapacityRun({ callers, members, callRate }).run();
  if (IS_FULL) console.log(counts);
  const ticketsPerSecond = (callers * OPERATIONS.length) / 20;
  expect(counts).toMatchObject({ sessions: callers * members, failedCalls: 0 });
  expect(counts.callsPerSecond / (callers * callRate)).toBeCloseTo(1, 1);
  expect(counts.ticketsPerSecond / ticketsPerSecond).toBeCloseTo(1, 1);
  expect(counts.rootMessagesPerSecond).toBeLessThan((callers + members) / 2 + 4 * ticketsPerSecond);
  expect(counts.messagesPerCall).toBeLessThan(3.2);
  expect(counts.busiestShare).toBeLessThan(1.1);
});
