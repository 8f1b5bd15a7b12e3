/** The known bugs of the simulators still fit the sources. */
import { readFile } from "node:fs/promises";
import { expect, it } from "vitest";
import { CHILDREN_MUTATIONS } from "./children/mutations.js";
import { CONFINED_MUTATIONS } from "./confined/mutations.js";
import { FLEET_MUTATIONS } from "./fleet/mutations.js";
import { LINK_MUTATIONS } from "./links/mutations.js";
import { MACHINE_MUTATIONS } from "./machines/mutations.js";
import { applyEdit } from "./mutations/mutation.js";
import { MUTATIONS } from "./mutations/run-mutations.js";
import { APP_MUTATIONS } from "../chaos/app/mutations.js";
import { TREE_MUTATIONS } from "../chaos/mutations.js";
import { AGREEMENT_MUTATIONS } from "../coordination/simulation/mutations/run-mutation.js";
import { LISTED_MUTATIONS } from "../machine-nodes/listed-model/mutations.js";
import { PEAK_MUTATIONS } from "./peaks/mutations.js";
import { RELEASE_MUTATIONS } from "./releases/mutations.js";

const ALL = [
  ...MUTATIONS,
  ...FLEET_MUTATIONS,
  ...PEAK_MUTATIONS,
  ...CONFINED_MUTATIONS,
  ...LINK_MUTATIONS,
  ...MACHINE_MUTATIONS,
  ...CHILDREN_MUTATIONS,
  ...LISTED_MUTATIONS,
  ...RELEASE_MUTATIONS,
  ...AGREEMENT_MUTATIONS,
  ...APP_MUTATIONS,
  ...TREE_MUTATIONS,
];

it("mutations have names of their own and say what is wrong", () => {
  expect(new Set(ALL.map(({ name }) => name)).size).toBe(ALL.length);
  expect(Math.min(MUTATIONS.length, AGREEMENT_MUTATIONS.length)).toBeGreaterThanOrEqual(16);
  expect(ALL.every(({ bug, edits }) => bug.length > 0 && edits.length > 0)).toBe(true);
});

it("mutations fit the sources as they are", async () => {
  for (const edit of ALL.flatMap(({ edits }) => edits)) {
    const text = await readFile(new URL(`../../${edit.file}`, import.meta.url), "utf8");
    expect(applyEdit(text, edit)).not.toBe(text);
  }
});

it("a mutation whose text is gone, or there twice, is refused", () => {
  const edit = { file: "a.ts", find: "b", replace: "c" };
  expect(applyEdit("abd", edit)).toBe("acd");
  expect(() => applyEdit("ad", edit)).toThrow("must occur exactly once in a.ts, but occurs 0 times");
  expect(() => applyEdit("abb", edit)).toThrow("occurs 2 times");
});
