/** The demo of tasks as users run it. */
import { readdirSync } from "node:fs";
import { expect, it, onTestFinished, vi } from "vitest";
import { boardLimits } from "../../src/cli/environment.js";
import { Account } from "../../src/cli/demos/tasks/account.js";
import { processesOf, runCli } from "./run-cli.js";

const FOLDER = "test/tree/scenarios";
const DEMO = ["tasks", "--dir", FOLDER];
/** Beside the files: a greeting for each of four workers, and the comparison. */
const TASKS = readdirSync(FOLDER).length + 5;

it("accounts for every task although two threads are killed", async () => {
  const { stdout, stderr } = await runCli(DEMO);
  expect(stdout).toContain(`${TASKS} completed, 0 lost, 0 doubled`);
  expect(stdout).toMatch(/is killed in the middle of ("file \d+")[^]*has completed \1 instead[^]*result +ok\n$/);
  expect(stderr).toBe("");
});

it("does the same with processes and JetStream, as one line of JSON, and leaves no process", async () => {
  const { stdout, pid } = await runCli([...DEMO, "--processes", "--json"]);
  const account = {
    ok: true,
    tasks: TASKS,
    completed: TASKS,
    lost: 0,
    doubled: 0,
    interrupted: 2,
    failed: 0,
    killed: 2,
  };
  expect(JSON.parse(stdout)).toMatchObject(account);
  expect(await processesOf(pid)).toEqual([]);
});

it("takes the board's limits from the environment, and refuses what is no number", async () => {
  const few = await runCli(DEMO, { code: 1, env: { FRACTAL_TREE_MAX_WORKERS: "1" } });
  expect(few.stderr).toContain("which is the limit (maxWorkers)");
  const wrong = await runCli(DEMO, { code: 2, env: { FRACTAL_TREE_PUSH_TIMEOUT_MS: "soon" } });
  expect(wrong.stderr).toContain("FRACTAL_TREE_PUSH_TIMEOUT_MS must be an integer");
});

it("gives each variable to its option of the board", () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("FRACTAL_TREE_CLAIM_TIMEOUT_MS", "700").stubEnv("FRACTAL_TREE_PUSH_TIMEOUT_MS", "900");
  expect(boardLimits("")).toEqual({ claimTimeoutMs: 700, pushTimeoutMs: 900 });
});

it("counts a task as doubled that two handlers did, although the board completed it once", () => {
  const account = new Account(() => {});
  for (const what of ["task.created", "task.completed"])
    account.take({ number: 1, atMs: 0, by: null, what, task: "a" });
  account.done("a");
  account.done("a");
  expect(account.totals).toMatchObject({ completed: 1, doubled: 1 });
});
