/** A build in which some messages have other words, while the readers of stored messages still look for the old ones. */
import assert from "node:assert/strict";
import { readFile, symlink } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { build, type Plugin } from "esbuild";
import { afterAll } from "vitest";
import { ROOT, temporaryFolder } from "../package/user-shell.js";

const REWORDINGS: readonly (readonly [pattern: RegExp, replacement: string])[] = [
  [
    /export const (HANDLER_RUNS|NO_WORKER|WORKER_LOST|HALTED|NODE_STOPPED|MERGE_FAILED) = (".*");/g,
    'const $1 = $2; const NEW_$1 = " (reworded) "; export { NEW_$1 as $1 };',
  ],
  [/"REQUEST_REFUSED", `.*`/g, '"REQUEST_REFUSED", message'],
  [/message = `there is no child /g, "message = `unknown: "],
  [/\} has never answered:/g, "} is mute:"],
  [/\} to run it anyway`/g, "} if you must`"],
  [/= "call retryUndo\(\)"/g, '= "repeat the undo"'],
  [/\} The \$\{type\} /g, "} Its ${type} "],
  [/`run \$\{id\} is \$\{run.status\}, /g, "`status ${run.status}: "],
  [/\} must be \$\{rule\}, \$\{problem\}/g, "} has to be ${rule}: ${problem}"],
];

/** Returns what the source files export. Their paths are relative to the package. */
export async function loadReworded<Exports>(files: readonly string[]): Promise<Exports> {
  const unused = new Set(REWORDINGS.map(([pattern]) => pattern));
  const reword = (source: string): string =>
    REWORDINGS.reduce((text, [pattern, replacement]) => {
      const changed = text.replaceAll(pattern, replacement);
      if (changed !== text) unused.delete(pattern);
      return changed;
    }, source);
  const plugin: Plugin = {
    name: "reword",
    setup: (bundler) =>
      bundler.onLoad({ filter: /\.ts$/ }, async ({ path }) => ({
        contents: reword(await readFile(path, "utf8")),
        loader: "ts",
      })),
  };
  const scratch = await temporaryFolder();
  afterAll(() => scratch[Symbol.asyncDispose]());
  await symlink(join(ROOT, "node_modules"), join(scratch.folder, "node_modules"), "junction");
  const outfile = join(scratch.folder, "dist", "modules", "reworded.mjs"); // Vite leaves this path to Node
  const stdin = { contents: files.map((file) => `export * from "./${file}";`).join("\n"), resolveDir: ROOT };
  await build({
    stdin,
    outfile,
    plugins: [plugin],
    bundle: true,
    packages: "external",
    platform: "node",
    format: "esm",
    target: "node20",
  });
  assert.deepEqual([...unused], [], "these messages are no longer in the source");
  return (await import(pathToFileURL(outfile).href)) as Exports;
}
