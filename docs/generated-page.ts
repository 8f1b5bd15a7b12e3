/** What the generators of the manual's pages share. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** Writes a page, given by its path in the repository. With `--check` it only compares, and fails if the page is stale. */
export function writeOrCheck(page: string, text: string, command: string): void {
  const file = join(import.meta.dirname, "..", page);
  if (!process.argv.includes("--check")) return writeFileSync(file, text);
  if (existsSync(file) && readFileSync(file, "utf8") === text) return;
  console.error(`${page} is stale. Run \`${command}\` and commit the file.`);
  process.exitCode = 1;
}
