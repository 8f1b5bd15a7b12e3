/** Follows docs/getting-started.md as a reader would: saves its files, runs its commands and compares their output. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { codeBlocksIn } from "../../docs/site/code-blocks.js";
import { signalChild, startNatsServer } from "../support/nats-server.js";

const ROOT = join(import.meta.dirname, "../..");
const BLOCKS = codeBlocksIn(readFileSync(join(ROOT, "docs/getting-started.md"), "utf8"));

interface Running {
  /** Presses Ctrl-C and expects a clean exit. */
  interrupt(): Promise<void>;
}

/** Runs the tutorial's `console` blocks, in their order. */
class Reader {
  readonly remaining = BLOCKS.filter(({ language }) => language === "console");
  readonly #folder: string;
  readonly #natsUrl: string;

  constructor(natsUrl: string) {
    this.#natsUrl = natsUrl;
    // Inside the package, so that the files can import it by its name.
    mkdirSync(join(ROOT, ".vitest-cache"), { recursive: true });
    this.#folder = mkdtempSync(join(ROOT, ".vitest-cache/tutorial-"));
    onTestFinished(() => rmSync(this.#folder, { recursive: true }));
    for (const { file, code } of BLOCKS) if (file !== null) writeFileSync(join(this.#folder, file), code);
  }

  /** Runs a program to its end. `normalize` removes what may differ between runs. */
  async run(command: string, normalize = (output: string): unknown => output): Promise<void> {
    const { expected, output, closed } = this.#spawn(command);
    const [code] = await closed;
    expect({ code, output: normalize(output()) }).toEqual({ code: 0, output: normalize(expected) });
  }

  /** Starts a program that keeps running, and waits for its output. */
  async start(command: string): Promise<Running> {
    const { child, expected, output, closed } = this.#spawn(command);
    await expect.poll(output).toBe(expected);
    return {
      interrupt: async () => {
        child.kill("SIGINT");
        const [code] = await closed;
        expect({ code, output: output() }).toEqual({ code: 0, output: expected });
      },
    };
  }

  #spawn(command: string) {
    const [prompt, ...lines] = this.remaining.shift()?.code.split("\n") ?? [];
    expect(prompt).toBe(`$ npx tsx ${command}`);
    const env = { ...process.env, NATS_URL: this.#natsUrl };
    const child = spawn(process.execPath, ["--import", "tsx", ...command.split(" ")], { cwd: this.#folder, env });
    onTestFinished(() => signalChild(child, "SIGKILL", true));
    let output = "";
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk: Buffer) => (output += String(chunk)));
    return { child, expected: lines.join("\n"), output: () => output, closed: once(child, "close") };
  }
}

/** Either replica may get the first call. */
const inAnyOrder = (output: string): readonly string[] => output.split(/ at |\n/).toSorted();

test("the tutorial's programs print what it shows", async () => {
  await using server = await startNatsServer({ jetstream: true });
  const reader = new Reader(server.url);
  await reader.run("one-process.ts");
  await reader.run("supervisor.ts");

  const firstRoot = await reader.start("root.ts");
  const blue = await reader.start("replica.ts blue");
  const green = await reader.start("replica.ts green");
  await reader.run("order.ts", inAnyOrder);
  await blue.interrupt();
  await reader.run("order.ts");

  await reader.run("enqueue.ts");
  await firstRoot.interrupt();
  const secondRoot = await reader.start("root.ts");
  const worker = await reader.start("worker.ts");

  for (const each of [worker, green, secondRoot]) await each.interrupt();
  expect(reader.remaining).toEqual([]);
});
