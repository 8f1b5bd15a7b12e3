/** A child's descendants end with it, and with its supervisor's process. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished, test, type TestContext } from "vitest";
import { Watchdog } from "../../src/processes/watchdog.js";
import { isRunning, runProgramIn } from "./processes.js";
import { moduleUrl } from "./program-url.js";

async function runTree(context: TestContext, ...args: readonly string[]) {
  const { child, output } = runProgramIn(context, "nested.mjs", ...args);
  await context.expect.poll(output).toContain("ready");
  const pids = Array.from(output().matchAll(/^(?:pid|middle) (\d+)/gm), ([, pid]) => Number(pid));
  const running = (): number[] => pids.filter(isRunning);
  context.onTestFinished(() => running().forEach((pid) => process.kill(pid, "SIGKILL")));
  context.expect(running()).not.toEqual([]);
  return { child, output, running, middle: Number(/middle (\d+)/.exec(output())?.[1]) };
}

function watchdogsOf(parent: number): number[] {
  const table = execFileSync("ps", ["-Aww", "-o", "pid=,ppid=,args="], { encoding: "utf8" });
  const rows = table.matchAll(new RegExp(`^ *(\\d+) +${parent} .*fractal-tree watchdog`, "gm"));
  return Array.from(rows, ([, pid]) => Number(pid));
}

test.concurrent.for(["process", "thread"])("the descendants of a %s end when it crashes", async (kind, context) => {
  const { expect } = context;
  const { child, running } = await runTree(context, kind);
  child.kill("SIGUSR2");
  await expect.poll(running).toEqual([]);
  expect(child.exitCode).toBeNull();
});

test.concurrent.for(["flat", "process", "thread"])(
  "all processes end when the top process is killed: %s",
  async (kind, context) => {
    const { expect } = context;
    const { child, running } = await runTree(context, kind);
    child.kill("SIGKILL");
    await expect.poll(running).toEqual([]);
  },
);

test.concurrent("a frozen child ends when its supervisor's process is killed", async (context) => {
  const { expect } = context;
  const { child, running, middle } = await runTree(context, "process");
  process.kill(middle, "SIGSTOP");
  child.kill("SIGKILL");
  await expect.poll(running).toEqual([]);
});

test.concurrent("outlivesParent spares a child's descendants until the child ends", async (context) => {
  const { expect } = context;
  const { child, running, middle } = await runTree(context, "lasting");
  expect(watchdogsOf(child.pid as number)).toEqual([]);
  child.kill("SIGKILL");
  await once(child, "exit");
  expect(running()).toHaveLength(3);
  process.kill(middle, "SIGKILL");
  await expect.poll(running).toEqual([]);
});

test.concurrent("Ctrl-C stops the programs in order, and the watchdog does not keep the process alive", async (context) => {
  const { expect } = context;
  const { child, output, running } = await runTree(context, "flat");
  const watchdogs = watchdogsOf(child.pid as number);
  expect(watchdogs).toHaveLength(1);
  process.kill(-(child.pid as number), "SIGINT");
  expect(await once(child, "close")).toEqual([0, null]);
  expect(output()).toContain("stopped b\nstopped a\n");
  expect(running()).toEqual([]);
  await expect.poll(() => watchdogs.filter(isRunning)).toEqual([]);
});

test.each(["/bin/sh", "/no/shell"])("a watchdog that is killed is replaced (shell %s)", async (shell) => {
  const sleeper = spawn("sleep", ["100"], { detached: true });
  onTestFinished(() => void sleeper.kill());
  const unwatch = new Watchdog(shell).watch(sleeper.pid as number, "KILL");
  const [first = NaN] = watchdogsOf(process.pid);
  process.kill(first, "SIGKILL");
  await expect.poll(() => watchdogsOf(process.pid).filter((pid) => pid !== first)).toHaveLength(1);
  unwatch();
  await expect.poll(() => watchdogsOf(process.pid)).toEqual([]);
  expect(isRunning(sleeper.pid as number)).toBe(true);
});

test("without a shell, the watchdog ends a group when its owner exits", async () => {
  const sleeper = spawn("sleep", ["100"], { detached: true });
  onTestFinished(() => void sleeper.kill("SIGKILL"));
  const url = moduleUrl("watchdog.js");
  const owner = `import { Watchdog } from "${url.href}"; new Watchdog("/no/shell").watch(${sleeper.pid}, "TERM");`;
  spawn(process.execPath, ["--input-type=module", "-e", owner], { stdio: "inherit" });
  expect(await once(sleeper, "exit")).toEqual([null, "SIGTERM"]);
});
