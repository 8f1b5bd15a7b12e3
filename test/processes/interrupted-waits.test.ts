import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { test } from "vitest";
import { PATIENCE_MS } from "../support/patience.js";
import { programUrl } from "./program-url.js";

function run(variant: string, program = "interrupted-wait.mjs"): Promise<object> {
  const args = [fileURLToPath(programUrl(program)), variant];
  return new Promise((resolve) => {
    const child = execFile(process.execPath, args, { timeout: PATIENCE_MS }, (_, stdout, stderr) =>
      resolve({ code: child.exitCode, stdout, stderr }),
    );
  });
}

test.concurrent.for([
  ["awaited", 0],
  ["not awaited", 0],
  ["own exit code", 3],
] as const)("a wait that SIGTERM interrupts lets all stops finish: %s", async ([variant, code], { expect }) => {
  expect(await run(variant)).toEqual({ code, stdout: "stopped\n", stderr: "" });
});

test.concurrent.for([
  ["other error", 1, /a bug/],
  ["no signal", 1, /NODE_ENDED/],
  ["own listener", 7, /^$/],
] as const)("stopOnSignals leaves other uncaught errors alone: %s", async ([variant, code, text], { expect }) => {
  expect(await run(variant)).toEqual({ code, stdout: "", stderr: expect.stringMatching(text) });
});

test.concurrent("an interruption that could have another cause is a warning", async ({ expect }) => {
  const result = await run("", "interrupted-app.mjs");
  for (const code of ["ACTOR_NOT_FOUND", "CHILD_NOT_STARTED", "WRONG_STATE"])
    expect(result).toMatchObject({
      code: 0,
      stderr: expect.stringContaining(`[${code}] FractalTreeWarning: uncaught`),
    });
});
