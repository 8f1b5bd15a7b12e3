import { expect, it } from "vitest";
import { hashOf, leastLoaded, ownerOf } from "../../machines/pools/choice.js";

const KEYS = Array.from({ length: 16_000 }, (_, n) => `customer-${n}`);

function owners(count: number): (number | undefined)[] {
  const members = Array.from({ length: count }, (_, id) => ({ id, hash: hashOf(`m${id}`), load: 0 }));
  return KEYS.map((key) => ownerOf(members, key)?.id);
}

it.each([
  [[2, 1, 3], 0, Infinity, 1],
  [[1, 1, 1], 2, Infinity, 2],
  [[0, 0, 1], 2, Infinity, 0],
  [[2, 2], 0, 2, -1],
  [[], 5, Infinity, -1],
])("of the loads %j, from place %i on and below %d, the least is at %i", (loads, turn, loadMax, place) => {
  expect(
    leastLoaded(
      loads.map((load) => ({ load, hash: 0 })),
      turn,
      loadMax,
    ),
  ).toBe(place);
});

it("keys are spread within a tenth of even", () => {
  const all = owners(8);
  for (let id = 0; id < 8; id++) expect(Math.abs(all.filter((each) => each === id).length - 2_000)).toBeLessThan(200);
});

it("only the keys of a member that comes or goes move", () => {
  const before = owners(8);
  expect(new Set(owners(9).filter((id, place) => id !== before[place]))).toEqual(new Set([8]));
});
