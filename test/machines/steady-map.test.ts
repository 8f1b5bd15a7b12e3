import * as fc from "fast-check";
import { expect, it, vi } from "vitest";
import { SteadyMap } from "../../machines/state/steady-map.js";

const step = fc.record({ key: fc.integer({ min: 0, max: 60 }).map(String), isSet: fc.boolean() });

it("does what a Map does, in its order", () => {
  fc.assert(
    fc.property(fc.array(step, { size: "max", maxLength: 300 }), (steps) => {
      const steady = new SteadyMap<number>();
      const map = new Map<string, number>();
      for (const [place, { key, isSet }] of steps.entries()) {
        for (const each of [steady, map]) {
          if (isSet) each.set(key, place);
          else each.delete(key);
        }
        if (steady.size !== map.size || steady.get(key) !== map.get(key)) throw new Error(`they differ at ${key}`);
      }
      expect(Array.from(steady)).toEqual(Array.from(map));
    }),
    { numRuns: 300 },
  );
});

it("is looked through while it changes: what is gone is left out, what comes back is seen at its new place", () => {
  const map = new SteadyMap<number>();
  for (const key of ["a", "b", "c", "d"]) map.set(key, 1);
  const seen: string[] = [];
  for (const [key] of map) {
    seen.push(key);
    if (key !== "a") continue;
    for (const gone of ["a", "b", "c"]) map.delete(gone);
    map.set("b", 2);
  }
  expect(seen).toEqual(["a", "d", "b"]);
});

// V8 looks through every earlier deletion of a key to find that it is gone, so deletions are what makes a Map slow.
it("rarely deletes a key that comes and goes from its Map", () => {
  const map = new SteadyMap<number>();
  const deletions = vi.spyOn(Map.prototype, "delete");
  for (let each = 0; each < 1_000; each += 1) {
    map.set("busy", each);
    map.delete("busy");
  }
  // A sweep may ask to delete a key that it has just deleted, which leaves no trace in the Map.
  const deleted = deletions.mock.results.filter(({ value }) => value === true).length;
  deletions.mockRestore();
  expect(deleted).toBeGreaterThan(0);
  expect(deleted).toBeLessThan(50);
});
