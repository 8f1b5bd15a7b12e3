import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it } from "vitest";

it("loads the build under tsx, as the scripts that freeze data do", async () => {
  const program = `const { importWithoutStacks } = await import("./test/compat/without-stacks.ts");
    const { connectNats } = await importWithoutStacks(process.cwd());
    console.log(typeof connectNats, new Error("short").stack);`;
  const args = ["--import=tsx", "--input-type=module", "--eval", program];
  const cwd = fileURLToPath(new URL("../..", import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd });
  expect(stdout).toBe("function Error: short\n");
});
