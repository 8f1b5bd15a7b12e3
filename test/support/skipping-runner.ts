/** Vitest runner: a test or suite that fails because `requiredProgram` rejected is skipped instead, unless `CI` is set. */
import { type RunnerTask, type RunnerTestSuite, TestRunner } from "vitest";
import { missingProgramIn, type ProgramName } from "./required-programs.js";

declare module "vitest" {
  interface TaskMeta {
    /** The test or suite was skipped because this program is missing. */
    missingProgram?: ProgramName;
  }
}

const IS_CI = !["", "0", "false"].includes(process.env["CI"] ?? "");

export default class SkippingRunner extends TestRunner {
  /** The file asked for the program while it was loaded. */
  override onBeforeRunSuite(suite: RunnerTestSuite): Promise<void> {
    skipIfProgramMissing(suite);
    return super.onBeforeRunSuite(suite);
  }

  override onAfterRunTask(test: RunnerTask): void {
    skipIfProgramMissing(test);
    super.onAfterRunTask(test);
  }

  /** A `beforeAll` hook asked for the program. */
  override onAfterRunSuite(suite: RunnerTestSuite): Promise<void> {
    skipIfProgramMissing(suite);
    return super.onAfterRunSuite(suite);
  }
}

/** Only the first error counts: later ones come from hooks that clean up what was never started. */
function skipIfProgramMissing(task: RunnerTask): void {
  const program = IS_CI ? undefined : missingProgramIn(task.result?.errors?.[0]);
  if (program !== undefined) skip(task, program);
}

function skip(task: RunnerTask, program: ProgramName): void {
  task.mode = "skip";
  task.result = { state: "skip" };
  task.meta.missingProgram = program;
}
