/** One rolling deploy with real processes, which needs a build: `npm run chaos -- --deploys 20` is the long run. */
import { expect, inject, test } from "vitest";
import { runDeploys } from "../chaos/deploys/run.js";
import { PATIENCE_MS } from "../support/patience.js";

test("a rolling deploy of a pool of four loses no call, and runs none twice", async () => {
  const load = { callsPerSecond: 50, patienceMs: PATIENCE_MS };
  const result = await runDeploys({ programs: inject("programs"), deploys: 1, calmMs: 0, ...load });
  expect(result).toMatchObject({ errors: [], lost: 0, runTwice: 0, replaced: 4 });
  expect(result.calls).toBeGreaterThan(4);
});
