/**
 * Copies the declarations that the entry points reach from `dist/modules`, where `tsc` has written one for each module,
 * to their places in the package.
 */
import { execFileSync } from "node:child_process";
import { cpSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { join, relative } from "node:path";
import { globSync } from "tinyglobby";

const TSC = join(createRequire(import.meta.url).resolve("typescript/package.json"), "../bin/tsc");

const { exports } = JSON.parse(readFileSync("package.json", "utf8"));

const entries = Object.values(exports)
  .flatMap((entry) => entry.types ?? [])
  .map((file) => file.replace("./dist/", "dist/modules/"));

const flags = ["--listFilesOnly", "--ignoreConfig", "--module", "nodenext"];
const reached = execFileSync(process.execPath, [TSC, ...flags, ...entries], { encoding: "utf8" })
  .trim()
  .split(/\r?\n/)
  .map((file) => relative("dist/modules", file))
  .filter((file) => /^(?:machines|src)\b/.test(file));

for (const file of globSync("dist/{machines,src}/**/*.d.ts")) rmSync(file);
for (const file of reached) cpSync(join("dist/modules", file), join("dist", file));
