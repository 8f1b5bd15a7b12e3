/** The comparison with the previous release in full, as `npm run simulate -- --against RELEASE` runs it. */
import { expect, test } from "vitest";
import { PREVIOUS } from "../../compat/releases.js";
import { CURRENT } from "./builds.js";
import { compareReleases, SEEDS } from "./command.js";

test(`no program of ${SEEDS} seeds does worse than on the previous release`, { timeout: 3_600_000 }, async () => {
  const isClean = await compareReleases({ older: PREVIOUS, newer: CURRENT, from: 1, count: SEEDS, json: false });
  expect(isClean, "the output above describes the failed seeds").toBe(true);
});
