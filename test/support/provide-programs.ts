/** Vitest global setup: unpacks missing programs before the first test, and lists the skipped tests after the last. */
import type { TestCase, TestModule, TestProject, TestSuite } from "vitest/node";
import { installAdvice, type ProgramName, providePrograms, whyMissing } from "./required-programs.js";

export default async function setup(project: TestProject): Promise<() => void> {
  await providePrograms(process.env["TEST_WITHOUT_SERVERS"] === "1" ? ["git"] : undefined);
  return () => reportSkipped(project.vitest.state.getTestModules());
}

function reportSkipped(modules: readonly TestModule[]): void {
  // A file that could not be loaded has no tests, and counts as one.
  const skipped = modules
    .flatMap((module) =>
      module.children.size === 0 ? [module] : [...module.children.allTests()].map((test): Task => test),
    )
    .flatMap((task) => missingProgramOf(task) ?? []);
  if (skipped.length === 0) return;
  const names = [...new Set(skipped)];
  const lines = names.map(
    (name) => `  ${skipped.filter((each) => each === name).length} for ${name} (${whyMissing(name)})`,
  );
  const heading = `Tests skipped because a program is missing and could not be downloaded: ${skipped.length}`;
  console.warn([heading, ...lines, installAdvice(names), "With CI=true, these tests fail instead.\n"].join("\n"));
}

type Task = TestCase | TestSuite | TestModule;

function missingProgramOf(task: Task): ProgramName | undefined {
  return task.meta().missingProgram ?? (task.type === "module" ? undefined : missingProgramOf(task.parent));
}
