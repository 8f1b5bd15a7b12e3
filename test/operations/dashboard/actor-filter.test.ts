/** The filter of actors, as operators type it into the dashboard or the command line. */
import { expect, it } from "vitest";
import { INDEX_TEXTS } from "../../../src/actors/cluster/filters.js";
import { ACTOR_FILTER, countOptionsOf } from "../../../src/operations/observe/actors/actor-filter.js";
import { checkParams } from "../../../src/operations/observe/params.js";

const parsed = (given: object) => countOptionsOf(checkParams(ACTOR_FILTER, given));

it("reads the types of index values, and times with their zone", () => {
  expect(parsed({ index: 'region=north, tier=2,zip="10115", note="a, b", gift=false, sku=007', state: "" })).toEqual({
    index: {
      region: "north",
      tier: 2,
      zip: "10115",
      note: "a, b",
      gift: false,
      sku: "007",
      [INDEX_TEXTS]: { tier: "2", gift: "false" },
    },
  });
  expect(
    parsed({ index: ["name=a, b=c"], updatedSince: "1970-01-02", updatedBefore: "1970-01-01T02:00+01:00" }),
  ).toEqual({
    index: { name: "a, b=c" },
    updatedSinceMs: 86_400_000,
    updatedBeforeMs: 3_600_000,
  });
});

it("rejects what could be taken for a wider filter than was meant", () => {
  for (const index of ["region", "=north", "region=", ",", [], "a=1, a=2", 'a="x"y"', { a: 1 }])
    expect(() => parsed({ index })).toThrow(/^index must be/);
  for (const updatedBefore of ["yesterday", "30", "2026-02-31", "2026-03-01T08:00", "2026-03-01T25:00Z"])
    expect(() => parsed({ updatedBefore })).toThrow(/^updatedBefore must be a date/);
});
