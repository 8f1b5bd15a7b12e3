/** Follows the guide from a crash to a passing test, with its files as they are printed. */
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { blocksOf, readPage } from "../support/manual.js";

const PAGE = "guides/crashes.md";
const CACHE = join(import.meta.dirname, "../../.vitest-cache");

const SHOP = `
import { createNode, machineAt, memoryTransport } from "fractal-tree";
import { till } from "./till.js";

const options = { revealPayloads: true, logCrashReports: true, logger: "error" };
const shop = createNode({ path: "shop", transport: memoryTransport(), children: [{ id: "till", machine: till }], ...options });
await shop.start();
await shop.until("SYNCHRONIZED");
await machineAt(shop, "shop.till").send({ type: "pay", prices: [] }).catch(() => {});
await shop.stop();
`;

test("the guide's test fails at the throwing line, and passes after the guide's fix", async () => {
  mkdirSync(CACHE, { recursive: true });
  const cwd = mkdtempSync(join(CACHE, "guide-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const write = (file: string, text: string): void => writeFileSync(join(cwd, file), text);
  const run = (file: string) => promisify(execFile)(process.execPath, ["--import", "tsx", file], { cwd });
  for (const { file, code } of blocksOf(PAGE)) if (file) write(file, code);
  write("shop.ts", SHOP);

  const log = (await run("shop.ts")).stdout.split("\n");
  write("crash.json", log.find((line) => line.includes('"machine.crashed"')) ?? "");
  const stdout = expect.stringMatching(/Reduce of empty array.*till\.ts:\d+/s) as string;
  await expect(run("till.test.ts")).rejects.toMatchObject({ code: 1, stdout });

  const [, bug = "", fix = ""] = /Change `(.+?)` to `(.+?)`/.exec(readPage(PAGE)) ?? [];
  write("till.ts", readFileSync(join(cwd, "till.ts"), "utf8").replace(bug, fix));
  expect((await run("till.test.ts")).stdout).toMatch(/pass 1\n.*fail 0/);
});
