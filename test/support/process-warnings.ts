/** Vitest setup file: many tests provoke process warnings on purpose, so only a test that fails prints its warnings. */
import { beforeEach } from "vitest";

const nodesPrinter = process.listeners("warning").find(({ name }) => name === "onWarning");
if (nodesPrinter !== undefined) process.off("warning", nodesPrinter);

beforeEach(({ onTestFailed, onTestFinished }) => {
  const warnings: Error[] = [];
  const collect = (warning: Error): void => void warnings.push(warning);
  process.on("warning", collect);
  onTestFinished(() => void process.off("warning", collect));
  onTestFailed(() => warnings.forEach((warning) => console.warn(warning)));
});
