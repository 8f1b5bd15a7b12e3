/** A few seeds of each part; `npm run simulate -- --raft [--mutations]` runs many, and the known bugs. */
import { readFile } from "node:fs/promises";
import { expect, it } from "vitest";
import { applyEdit } from "../../../simulation/mutations/mutation.js";
import { RAFT_MUTATIONS } from "./mutations.js";
import { runSeed } from "./seeds.js";

it.each([...Array.from({ length: 10 }, (_, place) => place + 1), 25, 75, 100])(
  "seed %i breaks nothing",
  async (seed) => {
    const { broken, operations } = await runSeed(seed);
    expect(broken).toBeNull();
    expect(operations).toBeGreaterThan(0);
  },
);

it.each([11, 20, 25])("seed %i does the same each time", async (seed) => {
  expect(await runSeed(seed)).toEqual(await runSeed(seed));
});

it("the known bugs fit the sources as they are", async () => {
  for (const edit of RAFT_MUTATIONS.flatMap(({ edits }) => edits)) {
    const text = await readFile(new URL(`../../../../${edit.file}`, import.meta.url), "utf8");
    expect(applyEdit(text, edit)).not.toBe(text);
  }
});
