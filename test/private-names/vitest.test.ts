/** `held-output.ts` replaces the private fields `stdout` and `stderr` of vitest's `ForksPoolWorker`. */
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT, temporaryFolder } from "../package/user-shell.js";

const CONFIG = `import { heldOutputReporter, holdingPool } from ${JSON.stringify(join(ROOT, "test/support/held-output.ts"))};
export default {
  test: { reporters: [heldOutputReporter()], projects: [{ test: { globals: true, pool: holdingPool } }] },
};`;

const testFile = (program: string, afterwards = "") => `import { execFileSync } from "node:child_process";
test("starts a process", () => {
  execFileSync(process.execPath, ["-e", ${JSON.stringify(program)}], { stdio: "inherit" });
  ${afterwards}
});`;

async function outputOf(...files: string[]): Promise<string> {
  await using project = await temporaryFolder();
  await writeFile(join(project.folder, "vitest.config.mjs"), CONFIG);
  for (const [index, code] of files.entries()) await writeFile(join(project.folder, `${index}.test.js`), code);
  const args = [join(ROOT, "node_modules/vitest/vitest.mjs"), "run"];
  return await new Promise((resolve) => {
    execFile(process.execPath, args, { cwd: project.folder, env: {} }, (_, stdout, stderr) => resolve(stdout + stderr));
  });
}

test("shows the output of a failed file and Node's deprecations, and no other", async () => {
  const output = await outputOf(
    testFile("console.log('stray'); console.error('stray')"),
    testFile("console.error('the cause')", "expect(1).toBe(2)"),
    testFile("process.emitWarning('an old call', 'DeprecationWarning')"),
  );
  expect(output).toContain("1.test.js\nthe cause");
  expect(output).toContain("an old call");
  expect(output).not.toContain("stray");
});

test("shows the output of a worker that has crashed", async () => {
  const output = await outputOf(testFile("console.error('last words')", "process.kill(process.pid, 'SIGKILL')"));
  expect(output).toContain("last words");
});
