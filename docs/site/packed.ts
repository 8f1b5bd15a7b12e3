/** Lists the files that the published package holds, without packing it. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { globSync } from "tinyglobby";

/** npm packs these whatever `files` says. */
const ALWAYS_PACKED = ["package.json", "README.md", "LICENSE"];

/** The paths are relative to `root`, and sorted. */
export function packedFiles(root: string): readonly string[] {
  const { files } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { files: readonly string[] };
  return globSync([...ALWAYS_PACKED, ...files], { cwd: root }).toSorted();
}
