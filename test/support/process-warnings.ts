/**
 * Vitest setup file: many tests provoke process warnings on purpose, so only a test that fails prints its warnings.
 * An impossible transition of a call is never on purpose, and fails its test.
 */
import { beforeEach } from "vitest";

const nodesPrinter = process.listeners("warning").find(({ name }) => name === "onWarning");
if (nodesPrinter !== undefined) process.off("warning", nodesPrinter);

/** The default log reports its count of repeats after a minute of real time, which would be during some later test. */
async function flushRepeats(): Promise<void> {
  const reporters = process.listeners("beforeExit").filter(({ name }) => name === "reportRepeats");
  for (const report of reporters) report(0);
  if (reporters.length > 0) await new Promise((resolve) => process.nextTick(resolve));
}

beforeEach(async ({ onTestFailed, onTestFinished }) => {
  await flushRepeats();
  const warnings: Error[] = [];
  const collect = (warning: Error): void => void warnings.push(warning);
  process.on("warning", collect);
  onTestFinished(() => {
    process.off("warning", collect);
    const impossible = warnings.find(({ message }) => message.startsWith("an impossible transition"));
    if (impossible !== undefined) throw impossible;
  });
  onTestFailed(() => warnings.forEach((warning) => console.warn(warning)));
});
