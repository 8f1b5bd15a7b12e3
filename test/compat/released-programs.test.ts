/** The programs of the previous release compile and run on this build. */
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, inject, test, vi } from "vitest";
import { EXAMPLES } from "./released-examples.js";
import { READERS } from "./released-manuals.js";
import { ReleasedPrograms } from "./released-programs.js";
import { PREVIOUS } from "./releases.js";
import { RunningProgram } from "./running-program.js";

// The programs have their own timeouts, which they can exceed if too many run at once.
vi.setConfig({ maxConcurrency: 2 });

// Beside the compiled programs, whose copy of the package has no types.
const folder = mkdtempSync(join(inject("programs"), "../released-"));
afterAll(() => {
  RunningProgram.killAll();
  rmSync(folder, { recursive: true });
});

const programs = await ReleasedPrograms.unpack(PREVIOUS, folder);

function start(file: string, variables: NodeJS.ProcessEnv = {}, ...args: readonly string[]): RunningProgram {
  return new RunningProgram(programs.compiled, [file.replace(/ts$/, "js"), ...args], variables);
}

test("the programs compile", async () => {
  expect(await programs.compile()).toBe("");
});

test("each example at the top of its folder has a check", () => {
  const checked = Object.keys(EXAMPLES).map((name) => `examples/${name}.ts`);
  expect(checked).toEqual(expect.arrayContaining([...programs.files("examples/*.ts")]));
});

/* oxlint-disable vitest/expect-expect -- each check has its own assertions */
describe.concurrent("on this build", () => {
  beforeAll(async () => void (await programs.compile()));

  test.for(Object.entries(EXAMPLES))("the example %s runs", async ([name, check]) => {
    await check((...args) => start(`examples/${name}.ts`, ...args));
  });

  for (const [page, readers] of Object.entries(READERS)) {
    const compiled = join(programs.compiled, page);
    const node = (args: readonly string[], variables: NodeJS.ProcessEnv = {}): RunningProgram =>
      new RunningProgram(compiled, args, variables);
    for (const read of readers)
      test(`${page}.md works (${read.name})`, () => read({ blocks: programs.blocksOf(page), folder: compiled, node }));
  }
});
