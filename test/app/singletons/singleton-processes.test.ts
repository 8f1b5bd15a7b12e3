/** Singletons that are threads, processes and executables, on real servers. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { childProcess, executable, workerThread } from "fractal-tree";
import { type App, type AppOptions, startApp } from "fractal-tree/app";
import { expect, it, onTestFinished } from "vitest";
import { eventually } from "../../support/eventually.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";
import { isRunning, runProgram } from "../../processes/processes.js";
import { programUrl } from "../../processes/program-url.js";

type SetUp = Pick<AppOptions, "storage" | "nats">;

/** Each appends its token to the file. */
const STARTERS = {
  thread: (file: string) => workerThread(programUrl("fenced.mjs"), { data: file }),
  process: (file: string) => childProcess(programUrl("fenced.mjs"), { data: file }),
  executable: (file: string) =>
    executable("sh", ["-c", 'echo "$FRACTAL_TREE_FENCING_TOKEN" >> "$0"; exec sleep 600', file]),
};

const logger = { debug() {}, info() {}, warn() {}, error() {} };

function scratchFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "fractal-tree-singleton-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

async function postgres(): Promise<string> {
  const server = await startPostgres(await findPostgres());
  onTestFinished(async () => server[Symbol.asyncDispose]());
  return server.connectionString;
}

async function nats(): Promise<string> {
  const server = await startNatsServer({ jetstream: true });
  onTestFinished(() => server.stop());
  return server.url;
}

function singletonOf(kind: keyof typeof STARTERS, setUp: SetUp) {
  const file = join(scratchFolder(), "tokens");
  const children = [{ id: "feed", singleton: true, start: STARTERS[kind](file) }];
  return {
    startReplica: (): Promise<App> => startApp({ name: "shop", ...setUp, logger, children }),
    /** Waits until there have been exactly so many starts, and returns the token of the last. */
    tokenOfStart: (count: number): Promise<number> =>
      eventually(() => {
        const lines = readFileSync(file, "utf8").split("\n").slice(0, -1);
        expect(lines).toHaveLength(count);
        return Number(lines.at(-1));
      }),
  };
}

it.for<[keyof typeof STARTERS, string, () => Promise<SetUp>]>([
  ["thread", "PostgreSQL", async () => ({ storage: await postgres() })],
  ["process", "PostgreSQL with NATS", async () => ({ storage: await postgres(), nats: await nats() })],
  ["executable", "JetStream", async () => ({ storage: "jetstream", nats: await nats() })],
])("a singleton %s moves with a higher token on %s", async ([kind, , open]) => {
  const { startReplica, tokenOfStart } = singletonOf(kind, await open());
  await using first = await startReplica();
  await using second = await startReplica();
  const before = await tokenOfStart(1);
  expect(second.node.whichChildren()).toMatchObject([{ state: "stopped" }]);
  await first.stop();
  const after = await tokenOfStart(2);
  expect(before).toBeGreaterThan(0);
  expect(after).toBeGreaterThan(before);
  if (kind !== "executable") expect(await second.node.call("shop.feed", "token")).toBe(after);
});

it("a singleton gets a higher token from the next replica on a folder", async () => {
  const { startReplica, tokenOfStart } = singletonOf("executable", { storage: `file:${scratchFolder()}` });
  await using first = await startReplica();
  const before = await tokenOfStart(1);
  await first.stop();
  await using second = await startReplica();
  expect(second.node.whichChildren()).toMatchObject([{ state: "running" }]);
  expect(await tokenOfStart(2)).toBeGreaterThan(before);
});

it("the processes of singletons die with their replica, while an ordinary program has time to stop", async () => {
  const { child, output } = runProgram("singleton-replica.mjs", `file:${scratchFolder()}`);
  const running = () =>
    Array.from(output().matchAll(/pid (\w+) (\d+)/g), ([, name, pid]) => ({ name, pid: Number(pid) })).filter(
      ({ pid }) => isRunning(pid),
    );
  onTestFinished(() => running().forEach(({ pid }) => process.kill(pid, "SIGKILL")));
  await expect.poll(output).toContain("ready");
  await expect.poll(running).toHaveLength(7);
  // A frozen process, like a busy one, cannot notice the loss of its parent.
  for (const { pid } of running()) process.kill(pid, "SIGSTOP");
  child.kill("SIGKILL");
  await expect.poll(() => running().map(({ name }) => name)).toEqual(["ordinary"]);
});
