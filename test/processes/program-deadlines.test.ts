/** A program is killed before its machine's successor starts, and when its lease runs out. */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { createMachine, fromPromise } from "xstate";
import { tieToLease } from "../../src/base/async/leased-signals.js";
import { createNode, machineAt, memoryLog, memoryTransport, runProgram } from "../../src/index.js";
import { holdLock, hosting, locks } from "../../src/services.js";
import { Watchdog } from "../../src/processes/watchdog.js";
import { needsPosix } from "../support/needs-posix.js";
import { PATIENCE_MS } from "../support/patience.js";
import { providedProgram } from "../support/required-programs.js";
import { watchdogOf } from "../support/watchdog.js";
import { jam } from "../machine-nodes/slow-work.js";
import { isRunning } from "./processes.js";
import { moduleUrl } from "./program-url.js";

needsPosix("signals");

/** It prints its process id once it ignores SIGTERM. */
const DEAF = ["-c", "trap '' TERM; echo $$; exec sleep 100"];

function started(options: object) {
  const node = createNode({ path: "host", transport: memoryTransport(), logger: "silent", ...options });
  onTestFinished(() => node.stop({ timeoutMs: 100 }));
  return node.start().then(() => node);
}

/** Blocks this thread, as a frozen process would be, until the program is dead. Returns false if it never is. */
function diesWhileFrozen(pid: number): boolean {
  const endMs = performance.now() + PATIENCE_MS;
  const isDead = (): boolean =>
    /^Z|^$/.test(spawnSync("ps", ["-o", "stat=", "-p", String(pid)], { encoding: "utf8" }).stdout.trim());
  while (!isDead() && performance.now() < endMs) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
  return isDead();
}

it("kills a program that ignores SIGTERM before the restarted machine runs it again", async () => {
  const pids: number[] = [];
  const overlaps: number[] = [];
  const onLine = (line: string): void => {
    overlaps.push(...pids.filter(isRunning));
    pids.push(Number(line));
  };
  const run = fromPromise(({ signal }) => runProgram("sh", DEAF, { signal: AbortSignal.any([signal]), onLine }));
  const machine = createMachine({ invoke: { src: run }, on: { jam: { actions: jam } } });
  const host = await started({ children: [{ id: "job", machine, shutdown: 600 }] });
  await expect.poll(() => pids).toHaveLength(1);
  await expect(machineAt(host, "host.job").send({ type: "jam" })).rejects.toThrow("jammed");
  await expect.poll(() => pids).toHaveLength(2);
  expect(overlaps).toEqual([]);
});

it("kills a program at once when its machine's node is killed", async () => {
  const pids: number[] = [];
  const run = fromPromise(({ signal }) => runProgram("sh", DEAF, { signal, onLine: (pid) => pids.push(Number(pid)) }));
  const machine = createMachine({ invoke: { src: run } });
  const host = await started({ children: [{ id: "job", machine, shutdown: "brutal_kill" }] });
  await expect.poll(() => pids).toHaveLength(1);
  await host.terminateChild("job");
  // The timer of runProgram's own SIGKILL cannot fire in a frozen process.
  expect(diesWhileFrozen(pids[0] as number)).toBe(true);
});

describe("a frozen process's program ends with the lease", () => {
  const hosted = () => hosting(memoryLog(), { leaseMs: 1_500 });

  it("if it has the signal of a lock, and fails for that reason", async () => {
    const { signal } = await locks(await started(hosted())).acquire("job/7");
    let hasDied = false;
    const run = runProgram("sh", DEAF, { signal, onLine: (pid) => (hasDied = diesWhileFrozen(Number(pid))) });
    await expect(run).rejects.toMatchObject({ code: "LEASE_LOST" });
    expect(hasDied).toBe(true);
  });

  it("if it has the signal of a promise under holdLock, whose machine gets lock.lost", async () => {
    let hasDied = false;
    const onLine = (pid: string): boolean => (hasDied = diesWhileFrozen(Number(pid)));
    const running = { invoke: { src: fromPromise(({ signal }) => runProgram("sh", DEAF, { signal, onLine })) } };
    const working = {
      invoke: { src: holdLock, input: "job/7" },
      on: { "lock.lost": "resting" },
      initial: "locking",
      states: { locking: { on: { "lock.held": "running" } }, running },
    };
    const host = await started({
      ...hosted(),
      machine: createMachine({ initial: "working", states: { working, resting: {} } }),
    });
    await machineAt(host, "host").until("resting");
    expect(hasDied).toBe(true);
  });
});

it("lets a program outlast many leases that are renewed", async () => {
  const { signal } = new AbortController();
  tieToLease(signal, () => () => 700);
  await expect(runProgram("sleep", ["1.5"], { signal })).resolves.toBeUndefined();
});

it("starts no program under a lease that was lost while it prepared the start", async () => {
  const { signal } = new AbortController();
  let leftMs = 700;
  tieToLease(signal, () => () => leftMs);
  const file = join(scratchFolder(), "started");
  const run = runProgram("touch", [file], { signal });
  leftMs = 0;
  await expect(run).rejects.toMatchObject({ code: "LEASE_LOST" });
  expect(existsSync(file)).toBe(false);
});

function scratchFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "fractal-tree-shell-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** Returns a program that runs this shell. `edit` is a command of `sed` for the watchdog's text. */
function wrapped(shell: string, edit = ""): string {
  if (shell === "/no/shell") return shell;
  const command = shell === "BusyBox" ? `${providedProgram("BusyBox")} sh` : shell;
  const file = join(scratchFolder(), "sh");
  writeFileSync(file, `#!/bin/sh\nexec ${command} -c "$(printf %s "$2" | sed '${edit}')" "$3"\n`, { mode: 0o755 });
  return file;
}

describe.each(["/bin/sh", "/bin/bash", "BusyBox", "/no/shell"])("the watchdog with the shell %s", (shell) => {
  function watched(count: number, edit?: string) {
    const watchdog = new Watchdog(wrapped(shell, edit));
    const sleepers = Array.from({ length: count }, () => spawn("sleep", ["100"], { detached: true }));
    for (const sleeper of sleepers) {
      const unwatch = watchdog.watch(sleeper.pid as number, "KILL");
      onTestFinished(() => {
        unwatch();
        sleeper.kill();
      });
    }
    const setDeadlines = (...afterMs: readonly number[]): void =>
      watchdog.setDeadlines(new Map(afterMs.map((ms, at) => [sleepers[at]?.pid as number, performance.now() + ms])));
    const ended = (at: number): Promise<unknown> => once(sleepers[at] as ChildProcess, "exit");
    return { setDeadlines, ended, running: () => sleepers.map(({ pid }) => isRunning(pid as number)) };
  }

  it("kills each group at its latest deadline, and spares one whose deadline was withdrawn", async () => {
    const { setDeadlines, ended, running } = watched(4);
    setDeadlines(60_000, 100, 100, 100);
    setDeadlines(50, 300, 60_000);
    expect(await Promise.all([ended(0), ended(1)])).toEqual([
      [null, "SIGKILL"],
      [null, "SIGKILL"],
    ]);
    expect(running()).toEqual([false, false, true, true]);
  });

  it.skipIf(shell === "/no/shell")("hears a deadline that comes while it begins to wait for the last", async () => {
    await expect.poll(() => watchdogOf(process.pid)).toBeNaN();
    const mark = join(scratchFolder(), "waits");
    const { setDeadlines, ended } = watched(1, `s|& sleeper=|\\& touch ${mark}; sleep 0.5; sleeper=|`);
    setDeadlines(1_000_000);
    await expect.poll(() => existsSync(mark)).toBe(true);
    const group = watchdogOf(process.pid);
    onTestFinished(() => void process.kill(-group, "SIGKILL"));
    setDeadlines(0);
    expect(await ended(0)).toEqual([null, "SIGKILL"]);
  });

  it("gives an orphan its time to stop", async () => {
    const script = "trap 'sleep 0.5; exit 7' TERM; echo; while :; do sleep 1; done 2>/dev/null";
    const orphan = spawn("sh", ["-c", script], { detached: true });
    onTestFinished(() => void orphan.kill("SIGKILL"));
    await once(orphan.stdout, "data");
    const watch = `new Watchdog("${wrapped(shell)}").watch(${orphan.pid}, "TERM");`;
    const owner = `import { Watchdog } from "${moduleUrl("watchdog.js").href}"; ${watch}`;
    spawn(process.execPath, ["--input-type=module", "-e", owner], { stdio: "inherit" });
    expect(await once(orphan, "exit")).toEqual([7, null]);
  });

  it("keeps the deadlines when it is killed and replaced", async () => {
    await expect.poll(() => watchdogOf(process.pid)).toBeNaN();
    const { setDeadlines, ended } = watched(1);
    setDeadlines(300);
    process.kill(watchdogOf(process.pid), "SIGKILL");
    expect(await ended(0)).toEqual([null, "SIGKILL"]);
  });
});
