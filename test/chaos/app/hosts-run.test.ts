/** A short chaos run on test hosts. `npm run chaos -- --app --hosts` is the long one. */
import { rm } from "node:fs/promises";
import { expect, inject, it } from "vitest";
import { needsHosts } from "../../support/needs-hosts.js";
import { readJournals } from "../process-journal.js";
import { isClean } from "./command.js";
import { judge } from "./judge.js";
import type { AppEvent } from "./records.js";
import { toText } from "./report.js";
import { runAppChaos } from "./run.js";

it("keeps the majority serving while the root's zone or a standby is cut off", async () => {
  needsHosts();
  const faults = ["cutZone", "cutStandby"];
  const plan = { seed: 1, pace: "default", storage: null, hosts: "nats", faults, forMs: 0 } as const;
  const folder = await runAppChaos({ ...plan, programs: inject("programs"), tell: () => {} });
  const judgement = judge(readJournals<AppEvent>(folder));
  expect(isClean(judgement), `${toText(judgement)}\nThe journals are in ${folder}`).toBe(true);
  expect(judgement.verdicts[14]?.exercised["the majority during cutZone"]).toBe(2);
  // Only the standby loses the database, so only its actors miss their deadlines.
  expect(judgement.verdicts[5]?.exercised["a post and a deadline"]).toBeGreaterThan(0);
  await rm(folder, { recursive: true });
});
