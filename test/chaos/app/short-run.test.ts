/** A short chaos run of an application. `npm run chaos -- --app` is the long one. */
import { rm } from "node:fs/promises";
import { expect, inject, it } from "vitest";
import { readJournals } from "../process-journal.js";
import { judge } from "./judge.js";
import type { AppEvent } from "./records.js";
import { toText } from "./report.js";
import { runAppChaos } from "./run.js";

it("keeps the application's promises under faults and an operator", async () => {
  const plan = { seed: 7, pace: "fast", storage: "postgres" } as const;
  const folder = await runAppChaos({ ...plan, programs: inject("programs"), forMs: 15_000, tell: () => {} });
  const judgement = judge(readJournals<AppEvent>(folder));
  const { verdicts } = judgement;
  const violations = verdicts.flatMap((verdict) => verdict.violations);
  expect(violations.length, `${toText(judgement)}\nThe journals are in ${folder}`).toBe(0);
  expect(judgement.faults).not.toEqual([]);
  expect(verdicts[0]?.exercised["an accepted task"]).toBeGreaterThan(0);
  expect(verdicts[0]?.exercised["a completed import"]).toBeGreaterThan(0);
  expect(verdicts[5]?.exercised["a signal before its deadline"]).toBeGreaterThan(0);
  expect(verdicts[9]?.exercised["an event to a live actor"]).toBeGreaterThan(0);
  expect(verdicts[11]?.exercised["a token of the singleton"]).toBeGreaterThan(0);
  expect(verdicts[12]?.exercised["a broadcast to a member"]).toBeGreaterThan(0);
  expect(verdicts[13]?.exercised["a wake"]).toBeGreaterThan(0);
  await rm(folder, { recursive: true });
});
