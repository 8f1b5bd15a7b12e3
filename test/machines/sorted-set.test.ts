/** The sorted set against a plain list, with several changes in each decision. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { LogTables } from "../../machines/log/log-tables.js";
import { Draft } from "../../machines/state/draft.js";
import { isBefore, type SortKey, SortedSet } from "../../machines/state/sorted-set.js";

function setIn(draft: Draft<unknown>): SortedSet {
  const [heads, appended, nodes] = [draft.table("heads"), draft.table("appended"), draft.table("nodes")];
  return new SortedSet({ heads, name: "set", appended, nodes, prefix: "" });
}

/** An id with its new major key, or with null to delete it. */
const change = fc.tuple(fc.nat(5), fc.option(fc.nat(20), { freq: 2 }));

it("lists its ids by key, and leaves no row once it is empty", () => {
  fc.assert(
    fc.property(fc.array(fc.array(change, { maxLength: 12 })), (decisions) => {
      const tables = new LogTables();
      const keys = new Map<string, SortKey>();
      for (const changes of [...decisions, [0, 1, 2, 3, 4, 5].map((id) => [id, null] as const)]) {
        const draft = new Draft(tables);
        for (const [number, major] of changes) {
          const id = String(number);
          if (major === null) {
            keys.delete(id);
            setIn(draft).delete(id);
          } else {
            keys.set(id, [major, number]);
            setIn(draft).set(id, [major, number]);
          }
        }
        for (const each of draft.effects.changes) tables.apply(each, 0);
        const sorted = [...keys].toSorted(([, one], [, other]) => (isBefore(one, other) ? -1 : 1));
        expect([...setIn(new Draft(tables)).entries()]).toEqual(sorted);
      }
      expect([...tables.before(1)]).toEqual([]);
    }),
    { numRuns: 300 },
  );
});

it("writes one row besides its head for an id that comes in order", () => {
  const draft = new Draft(new LogTables());
  for (let n = 0; n < 100; n++) setIn(draft).set(String(n), [7, n]);
  expect([draft.size("nodes"), draft.size("appended")]).toEqual([1, 99]);
});
