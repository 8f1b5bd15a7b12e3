import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, test } from "vitest";
import { childProcess, createNode, executable, memoryTransport, workerThread } from "../../src/index.js";
import { PATIENCE_MS } from "../support/patience.js";
import { isRunning } from "./processes.js";
import { contentOf, runSupervisor, scratchFolder } from "./program-supervisor.js";
import { moduleUrl, programUrl } from "./program-url.js";

const WORKER =
  "trap 'echo worker HUP >> log; exit' HUP; trap 'echo worker TERM >> log; exit' TERM; sleep 100 & echo up; wait";
const MASTER = `trap 'sleep 0.5; echo master HUP >> log; exit' HUP; (${WORKER}) & wait`;

test.each([
  ["SIGTERM", true, "worker HUP\nmaster HUP\n"],
  ["SIGKILL", true, "worker HUP\nmaster HUP\n"],
  ["SIGTERM", false, "master HUP\nworker TERM\n"],
  ["SIGKILL", false, "master HUP\nworker TERM\n"],
] as const)("a %s of the supervisor sends stopSignal with stopGroup %s", async (signal, stopGroup, log) => {
  const cwd = scratchFolder();
  const { child } = await runSupervisor([
    { command: "sh", args: ["-c", MASTER], cwd, output: "up", stopSignal: "SIGHUP", stopGroup },
  ]);
  child.kill(signal);
  await expect.poll(() => contentOf(`${cwd}/log`)).toBe(log);
});

test.each(["SIGTERM", "SIGKILL"] as const)(
  "a suspended program stops gracefully at a %s of its supervisor",
  async (signal) => {
    const cwd = scratchFolder();
    const { child, pids } = await runSupervisor([{ command: "sh", args: ["-c", WORKER], cwd, output: "up" }]);
    process.kill(Number(pids[0]), "SIGSTOP");
    await expect.poll(() => contentOf(`/proc/${pids[0]}/stat`)).toContain(") T ");
    child.kill(signal);
    await expect.poll(() => contentOf(`${cwd}/log`)).toBe("worker TERM\n");
  },
);

test("without a shell, the watchdog signals the leader first, too", async () => {
  const cwd = scratchFolder();
  const master = spawn("sh", ["-c", MASTER], { cwd, detached: true });
  await once(master.stdout, "data");
  const url = moduleUrl("watchdog.js");
  const owner = `import { Watchdog } from "${url.href}"; new Watchdog("/no/shell").watch(${master.pid}, "leader-HUP");`;
  spawn(process.execPath, ["--input-type=module", "-e", owner], { stdio: "inherit" });
  await expect.poll(() => contentOf(`${cwd}/log`)).toBe("master HUP\nworker TERM\n");
});

const locking = (lock: string, trap: string) =>
  executable("sh", ["-c", `trap '${trap}' TERM; sleep 100 & echo held > $0; wait`, lock], { ready: () => false });

test.each([
  ["executable", (lock: string) => locking(lock, "echo released > $0; exit")],
  ["childProcess", (lock: string) => childProcess(programUrl("migrating.mjs"), { argv: [lock], execArgv: [] })],
  ["workerThread", (lock: string) => workerThread(programUrl("migrating.mjs"), { argv: [lock], execArgv: [] })],
])("a child that is not ready yet stops gracefully: %s", async (_, starter) => {
  const lock = `${scratchFolder()}/lock`;
  const children = [{ id: "a", start: starter(lock), shutdown: PATIENCE_MS }];
  await using shop = createNode({ path: "shop", transport: memoryTransport(), children });
  await shop.start();
  await expect.poll(() => contentOf(lock)).toBe("held\n");
  await shop.terminateChild("a");
  expect(contentOf(lock)).toBe("released\n");
});

test("a program that is not ready and ignores its signal is killed, and has a pid until then", async () => {
  const lock = `${scratchFolder()}/lock`;
  const children = [{ id: "a", start: locking(lock, ""), shutdown: 50 }];
  await using shop = createNode({ path: "shop", transport: memoryTransport(), children });
  await shop.start();
  await expect.poll(() => contentOf(lock)).toBe("held\n");
  const pid = Number(shop.whichChildren()[0]?.pid);
  expect(isRunning(pid)).toBe(true);
  await shop.terminateChild("a");
  expect(isRunning(pid)).toBe(false);
  expect(shop.whichChildren()[0]).not.toHaveProperty("pid");
});

test("a program that misses its startTimeoutMs gets its signal, and has failed", async () => {
  const lock = `${scratchFolder()}/lock`;
  await using shop = createNode({ path: "shop", transport: memoryTransport() });
  await shop.start();
  const start = locking(lock, "echo released > $0; exit");
  await expect(shop.startChild({ id: "a", start, startTimeoutMs: 3_000 })).rejects.toThrow("not ready within 3000 ms");
  expect(contentOf(lock)).toBe("released\n");
});
