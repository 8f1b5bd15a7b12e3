/** What a node tells of the exits of threads and processes that it started, and what their nodes close before. */
import { readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import {
  type ChildExited,
  childProcess,
  createNode,
  memoryTransport,
  type Node,
  type Starter,
  workerThread,
} from "../../src/index.js";
import { logbook } from "../tree/node/kit.js";
import { PATIENCE_MS } from "../support/patience.js";
import { programUrl } from "./program-url.js";

const PROGRAM = programUrl("child.mjs");

const KINDS: readonly (readonly [string, (data?: object) => Starter])[] = [
  ["a worker thread", (data) => workerThread(PROGRAM, { data })],
  ["a child process", (data) => childProcess(PROGRAM, { data, stdio: "ignore" })],
];

const nodes: Node[] = [];
const folders: string[] = [];
afterEach(async () => {
  await Promise.all(nodes.splice(0).map((node) => node.stop({ timeoutMs: 5_000 })));
  for (const folder of folders.splice(0)) await rm(folder, { recursive: true });
});

/** A parent with the one child `orders`, and what it tells of its exits. */
function parentOf(start: Starter) {
  const { lines, logger } = logbook();
  const shop = createNode({
    path: "shop",
    transport: memoryTransport(),
    children: [{ id: "orders", start, restart: "temporary" }],
    logger,
  });
  nodes.push(shop);
  const exits: ChildExited[] = [];
  shop.on("child.exited", (exit) => exits.push(exit));
  return { shop, exits, lines };
}

async function up(shop: Node): Promise<void> {
  await shop.start();
  await shop.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
}

describe.each(KINDS)("%s", (_, starter) => {
  test("tells the boot ids of all its nodes, and those of its threads, and its exit code", async () => {
    const { shop, exits } = parentOf(starter());
    await up(shop);
    const own = await shop.command<string[]>("orders", "boots");
    const nested = await shop.command<string[]>("orders", "thread", undefined, { timeoutMs: PATIENCE_MS });
    await shop.tryCommand("orders", "exit", 3);
    await expect.poll(() => exits.length).toBe(1);
    expect(exits[0]).toMatchObject({ id: "orders", exit: { kind: "failed", code: "3" } });
    expect([...(exits[0]?.boots ?? [])].toSorted()).toEqual([...own, ...nested].toSorted());
  });

  test("whose start fails may have had other nodes", async () => {
    const { shop, exits } = parentOf(starter({ misbehaviour: "fails beside another node" }));
    await shop.start();
    await expect.poll(() => exits.length).toBe(1);
    const boots = [expect.stringMatching(/^[0-9a-z]{12}$/)];
    expect(exits).toMatchObject([{ boots, exit: { reason: "start failed: no configuration" } }]);
  });

  test.each([
    ["lacks a licence", { code: "NO_LICENCE", details: { days: 0 } }],
    ["tells the unspeakable", { code: "ODD" }],
  ])(
    "that %s tells code and details of what its start threw, as far as they can travel",
    async (misbehaviour, told) => {
      const { shop, exits } = parentOf(starter({ misbehaviour }));
      await shop.start();
      await expect.poll(() => exits.length).toBe(1);
      expect(exits).toMatchObject([{ exit: { kind: "failed", ...told } }]);
    },
  );

  test("exits after what its node closes is closed", async () => {
    const folder = await mkdtemp(join(tmpdir(), "fractal-tree-exits-"));
    folders.push(folder);
    const pidFile = join(folder, "pid");
    const { shop, exits } = parentOf(starter({ misbehaviour: "closes slowly", pidFile }));
    await up(shop);
    await shop.terminateChild("orders");
    expect(readFileSync(pidFile, "utf8")).toBe("closed");
    expect(exits).toMatchObject([{ exit: { kind: "shutdown" } }]);
  });

  test("says which hook failed its start, with the stack of what it threw", async () => {
    const { shop, exits, lines } = parentOf(starter({ misbehaviour: "fails to open" }));
    await shop.start();
    await expect.poll(() => exits.length).toBe(1);
    const reason = "start failed: node shop.orders did not start: database: wrong password";
    expect(exits).toMatchObject([{ exit: { kind: "failed", reason } }]);
    const crash = lines.find(({ event }) => event === "child.crashed");
    expect((crash?.["err"] as Error | undefined)?.stack).toMatch(/\[cause\]: Error: wrong password\n.*child\.mjs/);
  });
});

test("a process that was killed tells the signal", async () => {
  const { shop, exits } = parentOf(childProcess(PROGRAM, { stdio: "ignore" }));
  await up(shop);
  const { pid } = await shop.command<{ pid: number }>("orders", "who");
  process.kill(pid, "SIGKILL");
  await expect.poll(() => exits.length).toBe(1);
  expect(exits).toMatchObject([{ exit: { kind: "failed", reason: "SIGKILL", code: "SIGKILL" } }]);
});

test("a worker thread runs under its resourceLimits", async () => {
  const resourceLimits = { maxOldGenerationSizeMb: 96, stackSizeMb: 2 };
  const { shop } = parentOf(workerThread(PROGRAM, { resourceLimits }));
  await shop.start();
  await shop.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  expect(await shop.command("orders", "limits")).toMatchObject(resourceLimits);
});
