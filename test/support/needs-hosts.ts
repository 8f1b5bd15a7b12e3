import { TestRunner } from "vitest";
import { whyNoHosts } from "./servers/hosts.js";

/** Skips the running test, with the reason, on a machine that cannot have test hosts. */
export function needsHosts(): void {
  const reason = whyNoHosts();
  if (reason !== null) TestRunner.getCurrentTest()?.context.skip(reason);
}
