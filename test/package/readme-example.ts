/** Runs the README's programs and commands in a project that has installed the package. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { type CodeBlock, codeBlocksIn } from "../../docs/site/code-blocks.js";
import { RunningProgram } from "../compat/running-program.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { ROOT, runAsUser } from "./user-shell.js";

const TSX = join(ROOT, "node_modules/tsx/dist/cli.mjs");

export async function expectReadmeExampleToRun(project: string): Promise<void> {
  await using server = await startNatsServer();
  const readme = await readFile(join(ROOT, "README.md"), "utf8");
  const blocks = codeBlocksIn(readme.replaceAll(":4222", `:${server.port}`));
  for (const { file, code } of blocks) if (file !== null) await writeFile(join(project, file), code);
  await expectTreeToRun(project, blocks);

  const run = (...args: readonly string[]) => runAsUser(project, process.execPath, TSX, ...args);
  const [, output] = /\$ npx tsx first\.mts\n([^`]+)/.exec(readme) ?? [];
  expect(await run("first.mts")).toEqual({ stdout: output, stderr: "" });
  expect((await run("--test", "pump.test.mts")).stdout).toMatch(/ pass [1-9]\d*\n. fail 0\n/);
  const machines = join(project, "machines.mts");
  await writeFile(machines, (await readFile(machines, "utf8")).replace("exit: sendParent", "entry: sendParent"));
  await expect(run("--test", "pump.test.mts")).rejects.toMatchObject({
    stdout: expect.stringContaining("fails on this path"),
  });
  await expect(run("replay.mts")).rejects.toMatchObject({ stderr: expect.stringMatching(/TypeError.*replay\.mts:6/s) });
  const replay = join(project, "replay.mts");
  const fixed =
    'createMachine({ on: { pay: { actions: assign(({ event }) => ({ cents: event["items"][0]?.cents })) } } })';
  await writeFile(replay, (await readFile(replay, "utf8")).replace("replayCrash(till", `replayCrash(${fixed}`));
  expect(await run("replay.mts")).toEqual({ stdout: "", stderr: "" });
}

async function expectTreeToRun(project: string, blocks: readonly CodeBlock[]): Promise<void> {
  onTestFinished(RunningProgram.killAll);
  const trace = blocks.flatMap(({ language, code }) => (language === "text" ? code.trim().split("\n") : []));
  expect(trace).not.toEqual([]);
  const parent = new RunningProgram(
    project,
    ["--import", join(ROOT, "node_modules/tsx/dist/loader.mjs"), "parent.mts"],
    {},
  );
  await parent.printed(new RegExp(trace.map((line) => `"msg":"${line}"`).join(".*"), "s"));

  const args = blocks.flatMap(({ code }) => /^npx fractal-tree (inspect .*)/.exec(code)?.[1]?.split(" ") ?? []);
  const inspector = new RunningProgram(project, ["node_modules/fractal-tree/dist/src/cli/main.js", ...args], {});
  const page = await fetch(await inspector.printed(/http:\S+(?=\s)/));
  expect(page.status).toBe(200);
  await parent.ended("SIGINT");
}
