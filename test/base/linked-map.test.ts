import * as fc from "fast-check";
import { expect, it } from "vitest";
import { LinkedMap, LinkedSet } from "../../src/base/linked-map.js";

const step = fc.record({
  kind: fc.constantFrom("set", "set", "delete", "next", "restart", "clear"),
  key: fc.nat(6),
  item: fc.nat(),
});

it("a LinkedMap behaves as a Map, also for an iterator during changes", () => {
  const behavesAsMap = fc.property(fc.array(step, { maxLength: 80, size: "max" }), (steps) => {
    const linked = new LinkedMap<number, number>();
    const map = new Map<number, number>();
    let ours = linked[Symbol.iterator]();
    let theirs = map.values();
    for (const { kind, key, item } of steps) {
      if (kind === "set") {
        linked.set(key, item);
        map.set(key, item);
      }
      if (kind === "delete") expect(linked.delete(key)).toBe(map.delete(key));
      if (kind === "clear") for (const each of [linked, map]) each.clear();
      if (kind === "next") expect(ours.next()).toEqual(theirs.next());
      if (kind === "restart") [ours, theirs] = [linked[Symbol.iterator](), map.values()];
      expect([...linked]).toEqual([...map.values()]);
      expect(linked.first).toBe(map.values().next().value);
      expect(linked.last).toBe([...map.values()].at(-1));
      expect([linked.size, linked.has(key), linked.get(key)]).toEqual([map.size, map.has(key), map.get(key)]);
    }
  });
  fc.assert(behavesAsMap, { numRuns: 300 });
});

it("an item that is added to a LinkedSet again keeps its place", () => {
  const set = new LinkedSet<string>();
  for (const item of ["a", "b", "a"]) set.add(item);
  expect([...set]).toEqual(["a", "b"]);
});
