/** Runs the README's example in a project that has installed the package. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "vitest";
import { codeBlocksIn } from "../../docs/site/code-blocks.js";
import { ROOT, runAsUser } from "./user-shell.js";

export async function expectReadmeExampleToRun(project: string): Promise<void> {
  for (const { file, code } of codeBlocksIn(await readFile(join(ROOT, "README.md"), "utf8"))) {
    if (file !== null) await writeFile(join(project, file), code);
  }
  const run = (file: string) => runAsUser(project, join(ROOT, "node_modules/.bin/tsx"), file);
  expect(await run("main.mts")).toMatchObject({ stdout: "trial\n" });
  expect(await run("main.mts")).toMatchObject({ stdout: "active\n" });
  expect(await run("year.mts")).toMatchObject({ stdout: "", stderr: "" });
}
