/** The programs of every frozen release compile and run on this build. One that several releases share runs once. */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, inject, test, vi } from "vitest";
import { EXAMPLES } from "./released-examples.js";
import { readersOf } from "./released-manuals.js";
import { ReleasedPrograms } from "./released-programs.js";
import { RunningProgram } from "./running-program.js";

// The programs have their own timeouts, which they can exceed if too many run at once.
vi.setConfig({ maxConcurrency: 2 });

// Beside the compiled programs, whose copy of the package has no types.
const folder = mkdtempSync(join(inject("programs"), "../released-"));
afterAll(() => {
  RunningProgram.killAll();
  rmSync(folder, { recursive: true });
});

const names = readdirSync(join(import.meta.dirname, "frozen"));
const releases = await Promise.all(names.map((name) => ReleasedPrograms.unpack(name, folder)));

// A suite of its own ends before the first program starts, so no compiler competes with a program for the CPU.
describe("the programs compile", () => {
  for (const programs of releases) {
    test.concurrent(`of ${programs.release}`, async () => {
      expect(await programs.compile()).toBe("");
    });
  }
});

const seen = new Set<string>();

/** Adds a test, unless another release has the same code. */
function testOnce(programs: ReleasedPrograms, name: string, code: string, check: () => Promise<unknown>): void {
  if (seen.has(code)) return;
  seen.add(code);
  // oxlint-disable-next-line vitest/expect-expect -- each check has its own assertions
  test.concurrent(`${programs.release}: ${name}`, async () => {
    await programs.compile();
    await check();
  });
}

for (const programs of releases) {
  const start = (file: string, variables: NodeJS.ProcessEnv = {}, ...args: readonly string[]): RunningProgram =>
    new RunningProgram(programs.compiled, [file.replace(/ts$/, "js"), ...args], variables);

  for (const file of programs.files("examples/*.ts", ...Object.keys(EXAMPLES).map((name) => `examples/${name}.ts`))) {
    testOnce(programs, `${file} runs`, programs.codeOf(file), () => {
      const check = EXAMPLES[file.slice("examples/".length, -".ts".length)] ?? expect.fail("add it to EXAMPLES");
      return check((...args) => start(file, ...args));
    });
  }

  for (const file of programs.files("user-programs/*.ts")) {
    testOnce(programs, `${file} runs`, programs.codeOf(file), () => start(file).ended());
  }

  for (const page of programs.pages) {
    const blocks = programs.blocksOf(page);
    const code = blocks.filter(({ language }) => language === "ts").map((block) => block.code);
    const compiled = join(programs.compiled, page);
    const node = (args: readonly string[], variables: NodeJS.ProcessEnv = {}): RunningProgram =>
      new RunningProgram(compiled, args, variables);
    for (const read of readersOf(page, blocks)) {
      testOnce(programs, `${page}.md works (${read.name})`, read.name + code.join(""), () =>
        read({ blocks, folder: compiled, node }),
      );
    }
  }
}
