/** Queues with and without a backlog. `npm run simulate -- --turns` runs more. */
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { applyEdit } from "../../../simulation/mutations/mutation.js";
import { TURNS_MUTATIONS } from "./mutations.js";
import { compare, runTurns } from "./turns-run.js";

it.each(Array.from({ length: 20 }, (_, index) => index + 1))("seed %i starts each task near its place", (seed) => {
  const { broken, journal } = runTurns(seed);
  expect(broken, journal.join("\n")).toEqual([]);
});

it("a seed is the same each time", () => {
  expect(runTurns(9)).toEqual(runTurns(9));
});

describe("a task that starts first in memory", () => {
  const others = Array.from({ length: 50 }, (_, index) => `task ${index}`);
  const historyOf = (ids: string[]) => ({
    starts: ids.map((id) => ({ id, name: id, isRetry: false })),
    isDrained: true,
    decisions: 0,
  });
  const brokenBy = (paged: string[], unordered: string[]) => {
    const workload = { tenants: 1, lines: 1, optional: new Set<string>(), unordered: new Set(unordered) };
    return compare(workload, historyOf(["moved", ...others]), historyOf(paged)).map(({ invariant }) => invariant);
  };

  it("may start last with a backlog if it was rescheduled into a pause", () => {
    expect(brokenBy([...others, "moved"], ["moved"])).toEqual([]);
  });

  it("may not start last otherwise, and must start once in any case", () => {
    expect(brokenBy([...others, "moved"], [])).toEqual(["a task starts too late"]);
    expect(brokenBy(others, ["moved"])).toEqual(["a task never starts"]);
    expect(brokenBy(["moved", ...others, "moved"], ["moved"])).toEqual(["a task starts too often"]);
  });
});

it("the known bugs fit the sources", () => {
  for (const edit of TURNS_MUTATIONS.flatMap(({ edits }) => edits)) {
    expect(() => applyEdit(readFileSync(edit.file, "utf8"), edit)).not.toThrow();
  }
});
