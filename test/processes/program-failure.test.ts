/** What `stopOnSignals` does with the process of a node or application that has failed. */
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { test } from "vitest";
import { PATIENCE_MS } from "../support/patience.js";
import { programUrl } from "./program-url.js";

function run(traits: string): Promise<object> {
  const args = [fileURLToPath(programUrl("failing-root.mjs")), ...traits.split(" ")];
  return new Promise((resolve) => {
    const child = execFile(process.execPath, args, { timeout: PATIENCE_MS }, (_, stdout, stderr) =>
      resolve({ code: child.exitCode, stdout, stderr }),
    );
  });
}

test.concurrent.for([
  ["root", 1],
  ["app", 1],
  ["root busy", 1],
  ["app busy", 1],
  ["root dependency", 75],
  ["root cut", 75],
  ["root own-code", 3],
  ["root sibling slow busy", 1],
  ["root stopped slow", 0],
  ["root undone slow", 0],
  ["root successor slow", 0],
  ["app opted-out slow", 0],
] as const)("the process cleans up and exits: %s, with %i", async ([traits, code], { expect }) => {
  expect(await run(traits)).toEqual({ code, stdout: "cleaned up\n", stderr: "" });
});
