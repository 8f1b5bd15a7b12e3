import { TestRunner } from "vitest";
import { IS_WINDOWS } from "./platform.js";

/** On Windows, skips the running test, with the feature that it needs as the reason. */
export function needsPosix(feature: string): void {
  TestRunner.getCurrentTest()?.context.skip(IS_WINDOWS, `needs POSIX: ${feature}`);
}
