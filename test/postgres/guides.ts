/** Runs each code block of a section as its own program, and collects what its comments say that it prints. */
import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { sectionOf } from "../support/manual.js";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const run = promisify(execFile);

export async function runSection(page: string, heading: string, env: NodeJS.ProcessEnv) {
  const section = sectionOf(page, heading);
  const blocks = Array.from(section.matchAll(/^```ts\n([\s\S]*?)^```$/gm), ([, lines = ""]) => lines);
  const folder = await mkdtemp(join(ROOT, ".examples-"));
  try {
    const config = { extends: "../tsconfig.json", compilerOptions: { noEmit: false, rootDir: "." }, include: ["*.ts"] };
    await Promise.all(blocks.map((code, index) => writeFile(join(folder, `block${index}.ts`), code)));
    await writeFile(join(folder, "tsconfig.json"), JSON.stringify(config));
    await run(process.execPath, [join(ROOT, "node_modules/typescript/bin/tsc"), "-p", folder]);
    const printed = { stdout: "", stderr: "" };
    for (const index of blocks.keys()) {
      const { stdout, stderr } = await run(process.execPath, [join(folder, `block${index}.js`)], { env });
      printed.stdout += stdout;
      printed.stderr += stderr;
    }
    return { printed, promised: Array.from(blocks.join("").matchAll(/\/\/ → (.*\n)/g), ([, line]) => line).join("") };
  } finally {
    await rm(folder, { recursive: true });
  }
}
