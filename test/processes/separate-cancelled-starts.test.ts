/** An orderly stop during a child's start is no failure. */
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { childProcess, createNode, executable, memoryTransport, type Starter, workerThread } from "../../src/index.js";
import { inProcess } from "../../src/tree/supervision/in-process.js";
import { PATIENCE_MS } from "../support/patience.js";
import { forever, gate, logbook, record, World } from "../tree/node/kit.js";
import { programUrl } from "./program-url.js";

const NEVER_READY = "fs.writeFileSync(process.argv[1], ''); setInterval(() => {}, 1000)";

async function untilAborted(file: string, signal: AbortSignal): Promise<never> {
  writeFileSync(file, "");
  await once(signal, "abort");
  throw new Error("the connection was closed");
}

/** Each starter creates the file once its start is in flight. */
const KINDS: Record<string, (file: string) => Starter> = {
  "a function": (file) => inProcess(({ signal }) => untilAborted(file, signal)),
  "a start hook": (file) =>
    inProcess(({ path, transport }) => {
      const node = createNode({ path, transport });
      node.onStart("open", ({ signal }) => untilAborted(file, signal));
      return node;
    }),
  "a user's starter": (file) => ({ start: ({ signal }) => untilAborted(file, signal) }),
  "a thread": (data) => workerThread(programUrl("never-built.mjs"), { data }),
  "a process": (data) => childProcess(programUrl("never-built.mjs"), { data }),
  "a program": (file) => executable(process.execPath, ["-e", NEVER_READY, file], { ready: { output: /listening/ } }),
};

test.for(Object.entries(KINDS))("a stop during the start of %s is a shutdown", async ([, starterOf]) => {
  const folder = mkdtempSync(join(tmpdir(), "fractal-tree-start-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "starting");
  const complaints: string[] = [];
  const complain = (_: object, text: string): void => void complaints.push(text);
  const logger = { debug() {}, info() {}, warn: complain, error: complain };
  const children = [{ id: "a", start: starterOf(file), startTimeoutMs: PATIENCE_MS, shutdown: PATIENCE_MS }];
  const options = { logger, children, shutdownTimeoutMs: PATIENCE_MS };
  await using shop = createNode({ path: "shop", transport: memoryTransport(), ...options });
  const exits = record(shop, "child.exited");
  // Incidents and metrics follow from these two events.
  const decisions = record(shop, "supervision.decided");
  const links = record(shop, "child.changed");
  await shop.start();
  await expect.poll(() => existsSync(file), { timeout: PATIENCE_MS }).toBe(true);
  await shop.stop({ timeoutMs: PATIENCE_MS });
  expect(complaints).toEqual([]);
  expect(exits).toMatchObject([{ exit: { kind: "shutdown", code: "START_ABORTED" } }]);
  expect(decisions).toMatchObject([{ decision: "started" }, { decision: "terminated", exit: "shutdown" }]);
  expect(links.filter(({ state }) => state === "dead" || state === "failed")).toEqual([]);
});

test("a start that times out is a crash", async () => {
  const world = new World();
  const { lines, logger } = logbook();
  const shop = world.node({ path: "shop", logger, children: [{ id: "a", start: forever, startTimeoutMs: 100 }] });
  const exits = record(shop, "child.exited");
  await shop.start();
  await world.until(() => exits.length > 0);
  expect(exits[0]?.exit.kind).toBe("failed");
  expect(lines.map(({ event }) => event)).toContain("child.crashed");
});

test.for([
  ["SIGTERM", "shutdown"],
  ["SIGSEGV", "failed"],
])("a start that ends by %s while its supervisor drains exits as %s", async ([code, kind]) => {
  const world = new World();
  const signalled = gate();
  const start = async (): Promise<never> => {
    await signalled.opened;
    throw Object.assign(new Error("signalled"), { code });
  };
  const shop = world.node({ path: "shop", children: [{ id: "a", start }], requests: { slow: forever } });
  const b = world.node({ path: "shop.b" });
  const exits = record(shop, "child.exited");
  await shop.start();
  await world.up(b);
  b.request("slow").catch(() => {});
  await world.run(100);
  const stopped = shop.stop();
  await world.run(100);
  signalled.open();
  await world.settle(stopped);
  expect(exits).toMatchObject([{ exit: { kind } }]);
});
