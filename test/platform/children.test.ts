/** Programs and child processes start in the same way on every platform. */
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { createNode, executable, memoryTransport, type Node } from "../../src/index.js";
import { inspectorVariables } from "../../src/processes/inspector-options.js";
import { IS_WINDOWS } from "../support/platform.js";
import { freePort } from "../support/ports.js";
import { contentOf, scratchFolder } from "../processes/program-supervisor.js";

describe("an executable", () => {
  async function supervisor(): Promise<Node> {
    const shop = createNode({ path: "shop", transport: memoryTransport() });
    onTestFinished(() => shop.stop());
    await shop.start();
    return shop;
  }

  /** Returns a folder with the script `tool`, which passes its arguments on to a program, as npm's script does. */
  function folderWithTool(): string {
    const folder = scratchFolder();
    const program = 'require("fs").writeFileSync(`${__dirname}/args`, JSON.stringify(process.argv.slice(2)))';
    const command = `"${process.execPath}" "${join(folder, "record.cjs")}"`;
    writeFileSync(join(folder, "record.cjs"), program);
    writeFileSync(join(folder, "tool"), `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 });
    writeFileSync(join(folder, "tool.cmd"), `@${command} %*\r\n`);
    return folder;
  }

  test.for([
    ["tool", "spaces", ["run", "two words", "", "C:\\my data\\"]],
    ["./tool", "operators", ["a&b", "a|b", "a>b", "(a)", "*", "$HOME", "a;b"]],
    ["tool", "quotes", ['say "a&b"', '{"a":1}', "it's"]],
    ["tool", "percent signs", ["%PATH%", "100%"]],
    ["tool", "carets", ["^1.0", "!PATH!"]],
  ] as const)("is found as %s, and gets %s as text", async ([command, , args]) => {
    const folder = folderWithTool();
    const where = command === "tool" ? { env: { PATH: folder + delimiter + process.env["PATH"] } } : { cwd: folder };
    const shop = await supervisor();
    await shop.startChild({ id: "a", start: executable(command, args, where), restart: "temporary" });
    await expect.poll(() => shop.whichChildren()).toEqual([]);
    expect(contentOf(join(folder, "args"))).toBe(JSON.stringify(args));
  });

  test.for(["no-such-program", "no-such-program.cmd"])("%s fails to start", async (command) => {
    const shop = await supervisor();
    await expect(shop.startChild({ id: "a", start: executable(command) })).rejects.toThrow("not found in PATH");
  });

  test.runIf(IS_WINDOWS)("that is a batch file rejects an argument with a line break", async () => {
    const start = executable(join(folderWithTool(), "tool.cmd"), ["a\nb"]);
    const shop = await supervisor();
    await expect(shop.startChild({ id: "a", start })).rejects.toThrow(/cannot run .*line breaks/);
  });

  test("that is stopped counts as shut down", async () => {
    const shop = await supervisor();
    const exits: unknown[] = [];
    shop.on("supervision.decided", ({ exit }) => exits.push(exit));
    await shop.startChild({ id: "a", start: executable(process.execPath, ["-e", "setInterval(() => {}, 1000)"]) });
    await shop.terminateChild("a");
    expect(exits.filter(Boolean)).toEqual(["shutdown"]);
  });
});

describe("the children of a process with an inspector", () => {
  const PARENT = join(import.meta.dirname, "inspected.mjs");

  /** Returns the ports on which the parent and its children have opened an inspector. */
  async function portsOf(execArgv: readonly string[], nodeOptions: string, childOptions = {}): Promise<number[]> {
    const env = { ...process.env, NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} ${nodeOptions}` };
    const args = [...execArgv, PARENT, JSON.stringify(childOptions)];
    const { stderr } = await promisify(execFile)(process.execPath, args, { env });
    expect(stderr).not.toContain("failed");
    return (stderr.match(/(?<=listening on ws:\/\/127\.0\.0\.1:)\d+/g) ?? []).map(Number);
  }

  test("take free ports instead of the one in execArgv", async () => {
    expect(new Set(await portsOf([`--inspect=${await freePort()}`], "")).size).toBe(2);
  });

  test("take free ports instead of the one in NODE_OPTIONS, as executables do", async () => {
    expect(new Set(await portsOf([], `--inspect --inspect-port ${await freePort()}`)).size).toBe(3);
  });

  test.for(["execArgv", "env"])("keep the port of their own %s", async (option) => {
    const [parent, child] = [await freePort(), await freePort()];
    const own = option === "env" ? { NODE_OPTIONS: `--inspect=${child}` } : [`--inspect=${child}`];
    expect(await portsOf([`--inspect=${parent}`], "", { [option]: own })).toEqual([parent, child]);
  });

  test.for([
    ["--inspect-brk", "--inspect=127.0.0.1:0"],
    ["--inspect-wait=0.0.0.0:9229", "--inspect=127.0.0.1:0"],
    ["--inspect-brk=0", "--inspect-brk=0"],
    ['-r "./a --inspect b.js" --inspect', '-r "./a --inspect b.js" --inspect=127.0.0.1:0'],
  ])("inherit %s as %s", ([inherited, expected]) => {
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv("NODE_OPTIONS", inherited);
    expect(inspectorVariables()).toEqual({ NODE_OPTIONS: expected });
  });
});
