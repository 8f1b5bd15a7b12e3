/** Follows docs/getting-started.md as a reader would: saves its files, runs its commands and compares their output. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type CodeBlock, codeBlocksIn } from "../../docs/site/code-blocks.js";
import { signalChild, startNatsServer } from "../support/nats-server.js";

const ROOT = join(import.meta.dirname, "../..");
const BLOCKS = codeBlocksIn(readFileSync(join(ROOT, "docs/getting-started.md"), "utf8"));

type Launch = (command: string) => Program;

interface Program {
  readonly child: ChildProcess;
  /** What the tutorial shows below the command. */
  readonly expected: string;
  readonly output: () => string;
  readonly closed: Promise<unknown[]>;
}

/** Saves the tutorial's files inside the package, so that they can import it by its name. */
function saveFiles(): string {
  mkdirSync(join(ROOT, ".vitest-cache"), { recursive: true });
  const folder = mkdtempSync(join(ROOT, ".vitest-cache/tutorial-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const { file, code } of BLOCKS) if (file !== null) writeFileSync(join(folder, file), code);
  return folder;
}

/** Each launch consumes the next of the tutorial's `console` blocks, which must show the same command. */
function launcher(cwd: string, natsUrl: string, remaining: CodeBlock[]): Launch {
  const env = { ...process.env, NATS_URL: natsUrl };
  return (command) => {
    const [prompt, ...lines] = remaining.shift()?.code.split("\n") ?? [];
    if (prompt !== `$ npx tsx ${command}`) throw new Error(`expected the tutorial to run ${command}, got ${prompt}`);
    const child = spawn(process.execPath, ["--import", "tsx", ...command.split(" ")], { cwd, env });
    onTestFinished(() => signalChild(child, "SIGKILL", true));
    let output = "";
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk: Buffer) => (output += String(chunk)));
    return { child, expected: lines.join("\n"), output: () => output, closed: once(child, "close") };
  };
}

/** Expects a clean exit with the tutorial's output. `normalize` removes what may differ between runs. */
async function finished(program: Program, normalize = (output: string): unknown => output): Promise<void> {
  const [code] = await program.closed;
  expect({ code, output: normalize(program.output()) }).toEqual({ code: 0, output: normalize(program.expected) });
}

/** Waits for the output of a program that keeps running. */
async function ready(program: Program): Promise<Program> {
  await expect.poll(program.output).toBe(program.expected);
  return program;
}

async function pressCtrlC(program: Program): Promise<void> {
  program.child.kill("SIGINT");
  await finished(program);
}

/** Either replica may get the first call. */
const inAnyOrder = (output: string): readonly string[] => output.split(/ at |\n/).toSorted();

test("the tutorial's programs print what it shows", async () => {
  await using server = await startNatsServer({ jetstream: true });
  const remaining = BLOCKS.filter(({ language }) => language === "console");
  const launch = launcher(saveFiles(), server.url, remaining);
  await finished(launch("one-process.ts"));
  await finished(launch("supervisor.ts"));

  const firstRoot = await ready(launch("root.ts"));
  const blue = await ready(launch("replica.ts blue"));
  const green = await ready(launch("replica.ts green"));
  await finished(launch("order.ts"), inAnyOrder);
  await pressCtrlC(blue);
  await finished(launch("order.ts"));

  await finished(launch("enqueue.ts"));
  await pressCtrlC(firstRoot);
  const secondRoot = await ready(launch("root.ts"));
  const worker = await ready(launch("worker.ts"));

  for (const each of [worker, green, secondRoot]) await pressCtrlC(each);
  expect(remaining).toEqual([]);
});
