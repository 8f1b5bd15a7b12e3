/** The code of guides as one program, and what its comments say that it prints. */
import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const run = promisify(execFile);

export async function runGuides(names: readonly string[], env: NodeJS.ProcessEnv) {
  const texts = await Promise.all(names.map((name) => readFile(join(ROOT, "docs", name), "utf8")));
  const code = Array.from(texts.join("").matchAll(/^```ts\n([\s\S]*?)^```$/gm), ([, lines]) => lines).join("\n");
  const folder = await mkdtemp(join(ROOT, ".examples-"));
  try {
    const config = {
      extends: "../tsconfig.json",
      compilerOptions: { noEmit: false, rootDir: "." },
      include: ["guide.ts"],
    };
    await writeFile(join(folder, "guide.ts"), code);
    await writeFile(join(folder, "tsconfig.json"), JSON.stringify(config));
    await run(join(ROOT, "node_modules/.bin/tsc"), ["-p", folder]);
    const printed = await run(process.execPath, [join(folder, "guide.js")], { env });
    return { printed, promised: Array.from(code.matchAll(/\/\/ → (.*\n)/g), ([, line]) => line).join("") };
  } finally {
    await rm(folder, { recursive: true });
  }
}
