/** Runs the manual's long-running programs, as printed, through SIGTERM, an outage of their server and a peer's kill. */
import { expect, test } from "vitest";
import { blocksOf } from "../../support/manual.js";
import { Deployment } from "./deployment.js";
import { SCENARIOS } from "./pages.js";

for (const { page, run } of SCENARIOS) {
  test.concurrent(`${run.name} of ${page} exits cleanly or keeps working`, async (context) => {
    const deployment = new Deployment(blocksOf(page), context);
    await run(deployment);
    expect(deployment.running).toEqual([]);
  });
}
