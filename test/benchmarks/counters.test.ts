/** The workload that compares machine children with Effect's entities accepts only correct answers. */
import { describe, expect, it } from "vitest";
import { type Addition, measureCounters, type OpenCounters } from "../../benchmarks/supervision/counters.js";

/** Counters in a map. `deliver` decides what happens for each event that is sent. */
function countersWith(deliver: (sent: Addition) => Addition): OpenCounters {
  return async (ids, onAdded) => {
    const totals = new Map(ids.map((id) => [id, 0]));
    const read = async (): Promise<readonly number[]> => [...totals.values()];
    const add = async (additions: readonly Addition[]): Promise<void> => {
      for (const { id, amount } of additions.map(deliver)) {
        totals.set(id, (totals.get(id) ?? 0) + amount);
        onAdded();
      }
    };
    return { start: read, totals: read, add, [Symbol.asyncDispose]: async () => {} };
  };
}

describe("the counters of the benchmark supervision", () => {
  it("give each reading when all answers are correct", async () => {
    const correct = countersWith((sent) => sent);
    const readings = await measureCounters(correct, 501);
    expect(readings.map((reading) => reading.case)).toEqual([
      "start",
      "heap",
      "one-way event",
      "ask",
      "heap after use",
    ]);
  });

  it("fail the run when an event reaches another counter", async () => {
    const misrouting = countersWith((sent) => ({ ...sent, id: "c0" }));
    await expect(measureCounters(misrouting, 2)).rejects.toThrow(/counter c0 answered \d+, expected \d+/);
  });
});
