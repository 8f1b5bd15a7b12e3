import * as fc from "fast-check";
import { expect, it } from "vitest";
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

it("finds one busy key among ten thousand as fast as among ten: a Map looked through all of its deletions", () => {
  const cpuMs = (live: number): number => {
    const map = new SteadyMap<number>();
    for (let each = 0; each < live; each += 1) map.set(`${each}`, each);
    const startUs = process.cpuUsage().user;
    for (let each = 0; each < 20_000; each += 1) {
      if (map.get("busy") !== undefined) throw new Error("it is gone");
      map.set("busy", each);
      map.delete("busy");
    }
    return (process.cpuUsage().user - startUs) / 1_000;
  };
  cpuMs(10);
  // 1,200 ms with a Map.
  expect(cpuMs(10_000)).toBeLessThan(600);
});
