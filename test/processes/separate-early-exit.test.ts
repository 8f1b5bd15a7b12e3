/** What a supervisor logs when a child process ends before its node has started. */
import { writeFileSync } from "node:fs";
import { expect, test } from "vitest";
import { childProcess, createNode, memoryTransport } from "../../src/index.js";
import { scratchFolder } from "./program-supervisor.js";

const ignore = (): void => {};

async function loggedStackOf(source: string): Promise<string | undefined> {
  const script = `${scratchFolder()}/child.mjs`;
  writeFileSync(script, source);
  const errors: { event?: string; err?: Error }[] = [];
  const logger = { debug: ignore, info: ignore, warn: ignore, error: (fields: object) => void errors.push(fields) };
  const children = [{ id: "a", start: childProcess(script, { stdio: "ignore" }) }];
  await using shop = createNode({ path: "shop", transport: memoryTransport(), logger, children });
  await shop.start();
  const crash = () => errors.find(({ event }) => event === "child.crashed");
  await expect.poll(crash).toBeDefined();
  return crash()?.err?.stack;
}

test.each(['process.kill(process.pid, "SIGKILL")', "process.exit(3)"])("%s gives no stack trace", async (source) => {
  const stack = await loggedStackOf(source);
  expect(stack).toContain("ended before its node started");
  expect(stack).not.toMatch(/^\s+at /m);
});

test("an exception gives the child's own stack trace", async () => {
  expect(await loggedStackOf('throw new Error("no licence")')).toMatch(/^\s+at .*child\.mjs/m);
});
