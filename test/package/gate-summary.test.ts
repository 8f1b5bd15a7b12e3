import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { readDurations } from "../support/durations.js";
import { ROOT, temporaryFolder } from "./user-shell.js";

it("the gate names the slow files that the table of durations lacks", async () => {
  await using reports = await temporaryFolder();
  const [listed = ""] = Object.keys(readDurations());
  const durations = { [listed]: 50, "test/new-slow.test.ts": 1.1, "test/new-quick.test.ts": 1 };
  writeFileSync(join(reports.folder, "main.durations"), JSON.stringify(durations));
  const output = execFileSync(process.execPath, [join(ROOT, ".ci/summary.mjs"), reports.folder, "0"]).toString();
  expect(output.match(/test\/\S+/g)).toEqual(["test/new-slow.test.ts"]);
  expect(output).toMatch(/\n0 passed, 0 failed\n$/);
});
