import * as fc from "fast-check";
import { expect, it } from "vitest";
import type { Change } from "../../machines/state/log-machine.js";
import { forEachChange, type Run, toRuns } from "../../src/log/change-runs.js";

function changesOf(runs: readonly Run[]): readonly Change[] {
  const changes: Change[] = [];
  for (const run of runs) forEachChange(run, (change) => changes.push(change));
  return changes;
}

it("changes come back from their runs, in their order", () => {
  const name = fc.constantFrom("a", "b", "");
  const change = fc.record({ table: name, key: name, value: fc.constantFrom(undefined, null, 0, "a", ["a"]) });
  fc.assert(
    fc.property(fc.array(change), (changes) => {
      expect(changesOf(toRuns(changes))).toEqual(changes);
    }),
  );
});

it("a deletion of the first format is still read", () => {
  expect(changesOf([["a", "b"]])).toEqual([{ table: "a", key: "b" }]);
});
