/** After each event of the tree's stream, the page has exactly the rows that the server has. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { patchedRows, type RowPatch, takeChanged, takeRemoved } from "../../../src/operations/dashboard/row-patches.js";
import type { TreeRow } from "../../../src/inspection/view/tree-view.js";

/** Any field but the path may be absent or undefined, so this also covers optional fields that rows get later. */
const anyRow = fc.record(
  {
    path: fc.constantFrom("a", "a.b", "a.c", "a.b.d", "a.e"),
    singleton: fc.constantFrom("active", "standby", undefined),
    held: fc.boolean(),
    restarts: fc.nat(1),
    problem: fc.constantFrom("", "crashed"),
    serves: fc.subarray(["orders@1", "ping"]),
  },
  { requiredKeys: ["path"] },
) as unknown as fc.Arbitrary<TreeRow>;

const anyChange = fc.record({ set: fc.array(anyRow, { maxLength: 5 }), deleted: fc.array(anyRow, { maxLength: 2 }) });

test("the patches rebuild every row, whichever fields come and go", () => {
  fc.assert(
    fc.property(fc.array(anyChange), (changes) => {
      const server = new Map<string, TreeRow>();
      const told = new Map<string, TreeRow>();
      const page = new Map<string, TreeRow>();
      for (const { set, deleted } of changes) {
        for (const { path } of deleted) server.delete(path);
        for (const row of set) server.set(row.path, row);
        const patches = JSON.parse(JSON.stringify(takeChanged(told, server))) as RowPatch[];
        for (const row of patchedRows(patches, (path) => page.get(path))) page.set(row.path, row);
        for (const path of takeRemoved(told, server)) page.delete(path);
        expect(Object.fromEntries(page)).toEqual(Object.fromEntries(server));
      }
    }),
  );
});
