/** Short chaos runs of a tree on builds with known bugs. */
import { rm } from "node:fs/promises";
import { expect, it } from "vitest";
import { programsWith } from "./app/mutations.js";
import { TREE_MUTATIONS } from "./mutations.js";
import { runChaos } from "./run.js";

/** Every run replaces the frozen gateway, so these need no random faults. */
const PLAN = { seed: 7, pace: "fast", forMs: 0, middles: 0, leaves: 0, keeps: true } as const;

it.for(TREE_MUTATIONS)("the run notices $name", async (mutation) => {
  await using programs = await programsWith(mutation);
  const { violations, folder } = await runChaos({ ...PLAN, programs: programs.folder, tell: () => {} });
  const isNoticed = violations.some(({ what }) => what.includes(mutation.violation));
  expect(isNoticed, `The journals are in ${folder}`).toBe(true);
  await rm(folder, { recursive: true });
});
