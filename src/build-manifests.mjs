/**
 * Writes a small package.json into the folders of the build. For every import, Node.js searches for the nearest
 * package.json and parses its `exports` again, which takes about a sixth of the time of loading the package.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";

/** These need the real package.json: one for its version, the other for its `imports`. */
const EXCLUDED = new Set(["cli", "dashboard"]);

const { type, sideEffects } = JSON.parse(readFileSync("package.json", "utf8"));
const folders = readdirSync("dist/src", { withFileTypes: true })
  .filter((entry) => entry.isDirectory() && !EXCLUDED.has(entry.name))
  .map(({ name }) => `dist/src/${name}`);
for (const folder of ["dist/machines", ...folders])
  writeFileSync(`${folder}/package.json`, `${JSON.stringify({ type, sideEffects })}\n`);
