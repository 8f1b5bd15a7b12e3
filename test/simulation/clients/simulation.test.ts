import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { applyEdit } from "../mutations/mutation.js";
import { ClientsRun } from "./clients-run.js";
import { CLIENTS } from "./simulation.js";

test.each([1, 2, 3, 4, 5, 6])("clients survive the faults of seed %i", async (seed) => {
  const { broken, calls } = await new ClientsRun(seed).run();
  expect(broken).toBeNull();
  expect(calls).toBeGreaterThan(50);
});

test.each(CLIENTS.mutations)("the known bug $name still fits the code", ({ edits }) => {
  for (const edit of edits) expect(() => applyEdit(readFileSync(edit.file, "utf8"), edit)).not.toThrow();
});
