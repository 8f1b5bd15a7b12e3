/** Runs each example of the pages on workflows and handoffs, and compares what it prints with its `// →` comments. */
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { codeBlocksIn } from "../../docs/site/code-blocks.js";

const ROOT = join(import.meta.dirname, "../..");

const PAGES = ["guides/workflows.md", "reference/handoff.md", "reference/workflows.md"];

it.each(PAGES)("the examples of %s print what they say", async (page) => {
  // test/postgres/workflows.test.ts runs the section that needs a database.
  const text = readFileSync(join(ROOT, "docs", page), "utf8").replace(/^## PostgreSQL\n.*?(?=^## )/ms, "");
  const blocks = codeBlocksIn(text).filter(({ language }) => language === "ts");
  // Inside the package, so that the files can import it by its name.
  mkdirSync(join(ROOT, ".vitest-cache"), { recursive: true });
  const folder = mkdtempSync(join(ROOT, ".vitest-cache/guide-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const imports = blocks.map(({ file, line, code }) => {
    const name = file ?? `line-${line}.ts`;
    writeFileSync(join(folder, name), code);
    return `await import("./${name}");`;
  });
  writeFileSync(
    join(folder, "main.ts"),
    `${imports.join("\n")}\nprocess.stdout.write("", () => process.exit());\nexport {};`,
  );
  const { stdout } = await promisify(execFile)(process.execPath, ["--import", "tsx", "main.ts"], { cwd: folder });
  const promised = blocks.flatMap(({ code }) => Array.from(code.matchAll(/\/\/ → (.*\n)/g), ([, line]) => line));
  expect(promised).not.toEqual([]);
  expect(stdout).toBe(promised.join(""));
});
