/** A child's script that cannot load is reported with its file and the cause, not as a bare exit code. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { childProcess, createNode, type Logger, memoryTransport, type Starter, workerThread } from "../../src/index.js";

const PACKAGE = new URL("../../dist/src/index.js", import.meta.url).href;

const SCRIPTS = {
  "throws.mjs": 'throw new Error("DATABASE_URL is not set");',
  "throws.cjs": 'throw new Error("DATABASE_URL is not set");',
  "rejects.mjs": 'await Promise.reject("no licence");',
  "imports.mjs": 'import "left-pad-9";',
  "syntax.mjs": "const = 1;",
  "empty.mjs": "",
  "hook.cjs": 'require.extensions[".ts"] = require.extensions[".js"];',
  "hooked.ts": `import("${PACKAGE}").then(({ createNode, runChild }) =>
    runChild(({ path, transport }) => createNode({ path, transport })));`,
  "options.mjs": `import { createNode, runChild } from "${PACKAGE}";
    await runChild(({ path, transport }) => createNode({ path, transport, commands: { options: () => process.execArgv } }));`,
};

let folder = "";
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "load errors #"));
  for (const [name, text] of Object.entries(SCRIPTS)) await writeFile(join(folder, name), text);
});
afterAll(() => rm(folder, { recursive: true }));

async function parentOf(start: Starter) {
  const lines: string[] = [];
  const note = (_: object, message: string): void => void lines.push(message);
  const logger: Logger = { debug() {}, info() {}, warn: note, error: note };
  const supervision = { backoff: { baseMs: 60_000, maxMs: 60_000 } };
  const children = [{ id: "orders", start }];
  const shop = createNode({ path: "shop", transport: memoryTransport(), children, supervision, logger });
  onTestFinished(() => shop.stop());
  await shop.start();
  return { shop, lines };
}

describe.for([
  ["a process", (file: string) => childProcess(file, { stdio: "ignore" })],
  ["a thread", (file: string) => workerThread(file)],
] as const)("%s", ([, starter]) => {
  test.for([
    ["missing.mjs", "Cannot find module"],
    ["throws.mjs", "DATABASE_URL is not set"],
    ["throws.cjs", "DATABASE_URL is not set"],
    ["rejects.mjs", "no licence"],
    ["imports.mjs", "Cannot find package 'left-pad-9'"],
    ["syntax.mjs", "Unexpected token"],
    ["empty.mjs", "must call runChild()"],
  ] as const)("that runs %s: the wait and the log name the file and say %s", async ([name, cause]) => {
    const file = join(folder, name);
    const { shop, lines } = await parentOf(starter(file));
    await expect.poll(() => lines.some((line) => line.includes(file))).toBe(true);
    expect(lines.find((line) => line.includes(file))).toContain(cause);
    const wait = shop.until("SYNCHRONIZED", { timeoutMs: 1 });
    await expect(wait).rejects.toThrow(file);
    await expect(wait).rejects.toThrow(cause);
  });
});

test("a process sees only the Node options that it was given", async () => {
  const { shop } = await parentOf(childProcess(join(folder, "options.mjs"), { execArgv: ["--no-warnings"] }));
  await shop.until("SYNCHRONIZED");
  expect(await shop.command("orders", "options")).toEqual(["--no-warnings"]);
});

test("a script that needs a require hook still loads", async () => {
  const execArgv = ["--require", join(folder, "hook.cjs")];
  const { shop } = await parentOf(childProcess(join(folder, "hooked.ts"), { execArgv }));
  await shop.until("SYNCHRONIZED");
  expect(shop.whichChildren()).toMatchObject([{ state: "running", generation: 1 }]);
});
