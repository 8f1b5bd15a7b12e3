/**
 * Type-checks the TypeScript blocks of Markdown pages against the built package, in one run of the compiler.
 *
 * Each block is a module of its own. A block whose first line names a file (`// orders.ts`) can be imported by the
 * other blocks of its page (`./orders.js`).
 */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { codeBlocksIn } from "./code-blocks.js";

const ROOT = join(import.meta.dirname, "../..");

const CONFIG = {
  extends: join(ROOT, "tsconfig.json"),
  compilerOptions: { noUnusedLocals: false, noUnusedParameters: false, moduleDetection: "force" },
  include: ["."],
  exclude: [],
};

interface Example {
  readonly page: string;
  readonly line: number;
  readonly code: string;
}

/** Returns the compiler's errors, each as `page:line: message`. Pages are absolute paths or paths from the root. */
export function typeErrorsIn(pages: readonly string[]): readonly string[] {
  const examples = examplesByFile(pages);
  if (examples.size === 0) return [];
  // Inside the package, so that the examples can import it by its name.
  mkdirSync(join(ROOT, ".vitest-cache"), { recursive: true });
  const folder = mkdtempSync(join(ROOT, ".vitest-cache/docs-"));
  try {
    for (const [file, { code }] of examples) {
      mkdirSync(dirname(join(folder, file)), { recursive: true });
      writeFileSync(join(folder, file), code);
    }
    writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(CONFIG));
    return compile(folder).map((error) => locate(error, examples));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function examplesByFile(pages: readonly string[]): ReadonlyMap<string, Example> {
  const examples = new Map<string, Example>();
  for (const [place, page] of pages.entries()) {
    for (const { language, line, code, file } of codeBlocksIn(readFileSync(resolve(ROOT, page), "utf8"))) {
      if (language !== "ts" && language !== "typescript") continue;
      const named = file?.endsWith("ts") === true && !examples.has(`${place}/${file}`);
      examples.set(`${place}/${named ? file : `line-${line}.ts`}`, { page, line, code });
    }
  }
  return examples;
}

function compile(folder: string): readonly string[] {
  const args = [join(ROOT, "node_modules/typescript/bin/tsc"), "--pretty", "false"];
  const { status, stdout, stderr, error } = spawnSync(process.execPath, args, { cwd: folder, encoding: "utf8" });
  if (error !== undefined) throw error;
  // The indented lines of an error belong to the line before them.
  return status === 0 ? [] : `${stdout}${stderr}`.trim().split(/\n(?=\S)/);
}

function locate(error: string, examples: ReadonlyMap<string, Example>): string {
  return error.replace(/^(.+?)\((\d+),\d+\)/, (position, file: string, line: string) => {
    const example = examples.get(file);
    return example === undefined ? position : `${example.page}:${example.line + Number(line) - 1}`;
  });
}
