import { WARNING_NAME } from "../../src/base/mishaps.js";
import { isDefaultLogLine } from "../../src/base/logging/process-warnings.js";

/**
 * Collects what surfaces while `run` is under way, as an uncaught exception or as a warning of this package, instead of
 * failing the test run.
 */
export async function collectUncaught(run: () => Promise<void>): Promise<unknown[]> {
  const collected: unknown[] = [];
  const usual = process.listeners("uncaughtException");
  const warned = (warning: Error): void => {
    if (warning.name === WARNING_NAME && !isDefaultLogLine(warning)) collected.push(warning.cause);
  };
  process.removeAllListeners("uncaughtException");
  process.on("uncaughtException", (error) => collected.push(error));
  process.on("warning", warned);
  try {
    await run();
    // Warnings are told after the job.
    await new Promise((resolve) => setImmediate(resolve));
  } finally {
    process.removeAllListeners("uncaughtException");
    process.off("warning", warned);
    for (const listener of usual) process.on("uncaughtException", listener);
  }
  return collected;
}
