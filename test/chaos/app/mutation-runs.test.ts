/** Short chaos runs of an application on builds with known bugs. */
import { rm } from "node:fs/promises";
import { expect, it } from "vitest";
import { readJournals } from "../process-journal.js";
import { judge } from "./judge.js";
import { APP_MUTATIONS, programsWith } from "./mutations.js";
import type { AppEvent } from "./records.js";
import { toText } from "./report.js";
import { runAppChaos } from "./run.js";

/** This seed chooses one replica and the longest leases, which a busy machine disturbs least. */
const PLAN = { seed: 7, pace: "default", storage: "postgres", faults: ["killRoot"], forMs: 20_000 } as const;

it.for(APP_MUTATIONS)("the run notices $name", async (mutation) => {
  await using programs = await programsWith(mutation);
  const folder = await runAppChaos({ ...PLAN, ...mutation.run, programs: programs.folder, tell: () => {} });
  const judgement = judge(readJournals<AppEvent>(folder));
  const violations = judgement.verdicts.flatMap((verdict) => verdict.violations);
  const isNoticed = violations.some(({ what }) => what.includes(mutation.violation));
  expect(isNoticed, `${toText(judgement)}\nThe journals are in ${folder}`).toBe(true);
  await rm(folder, { recursive: true });
});
