import * as fc from "fast-check";
import { expect, it } from "vitest";
import { ChildList, type ListEntry } from "../../machines/supervision/child-list.js";

const id = fc.constantFrom("a", "b", "c");
const step = fc.oneof(fc.dictionary(id, fc.nat(2)), id);

it("never runs an id twice at once, stops only what has changed, and ends with the last list", () => {
  const property = fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
    const list = new ChildList(Object.is);
    const alive = new Map<string, unknown>();
    const stopping = new Set<string>();
    let last: Record<string, number> = {};
    const start = (entries: Iterable<ListEntry>): void => {
      for (const entry of entries) {
        expect(alive.has(entry.id)).toBe(false);
        alive.set(entry.id, entry.args);
      }
    };
    const end = (ended: string): void => {
      if (!stopping.delete(ended)) return;
      alive.delete(ended);
      list.gone(ended);
      start(list.takeStartable());
    };
    const update = (wanted: Record<string, number>): void => {
      last = wanted;
      const changes = list.update(new Map(Object.entries(wanted).map(([key, args]) => [key, { id: key, args }])));
      for (const stopped of changes.stop) {
        expect(alive.get(stopped)).not.toBe(wanted[stopped]);
        stopping.add(stopped);
      }
      start(list.takeStartable());
    };
    for (const each of steps) {
      if (typeof each === "string") end(each);
      else update(each);
    }
    for (const ended of stopping) end(ended);
    expect(Object.fromEntries(alive)).toEqual(last);
  });
  fc.assert(property);
});

it("offers a rejected entry again, and does not stop it", () => {
  const list = new ChildList(Object.is);
  list.update(new Map([["a", { id: "a" }]]));
  expect([...list.takeStartable()]).toEqual([{ id: "a" }]);
  list.rejected("a");
  expect([...list.takeStartable()]).toEqual([{ id: "a" }]);
  list.rejected("a");
  expect(list.update(new Map())).toEqual({ stop: [], replaced: [] });
});
