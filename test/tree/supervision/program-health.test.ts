import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { type ChildFailure, createNode, executable, memoryTransport } from "../../../src/index.js";
import type { ExecutableHealthCheck, OwnedChildSpec } from "../../../src/index.js";
import { isRunning } from "./processes.js";

const EXITS_WITH_0 = "trap 'exit 0' TERM; echo; sleep 1000 & wait";
const IGNORES_SIGNALS = "trap '' TERM; echo; sleep 1000";

async function supervise(health: ExecutableHealthCheck, spec: Partial<OwnedChildSpec> = {}, script = EXITS_WITH_0) {
  const failures: ChildFailure[] = [];
  const warnings: string[] = [];
  const pids: number[] = [];
  const logger = { debug() {}, info() {}, warn: (_: object, text: string) => void warnings.push(text), error() {} };
  const healthCheck = { intervalMs: 50, ...health };
  const start = executable("sh", ["-c", script], { ready: { output: /\n/ }, healthCheck });
  const onFailure = (failure: ChildFailure) => (failures.push(failure) === 1 ? "restart" : "stop");
  const children = [{ ...spec, id: "web", start, onFailure } as const];
  const shop = createNode({ path: "shop", transport: memoryTransport(), logger, children });
  onTestFinished(() => shop.stop());
  shop.on("supervision.decided", ({ decision }) => {
    if (decision === "ready") pids.push(Number(shop.whichChildren()[0]?.pid));
  });
  await shop.start();
  return { shop, failures, warnings, pids };
}

test.each([
  ["exits with 0 at the stop", { restart: "transient" }, EXITS_WITH_0],
  ["ignores the stop", { shutdown: 50 }, IGNORES_SIGNALS],
  ["is to be killed", { shutdown: "brutal_kill" }, IGNORES_SIGNALS],
] as const)("restarts an unhealthy program that %s, as after a crash", async (_, spec, script) => {
  const { failures, warnings, pids } = await supervise({ check: () => false }, spec, script);
  await expect.poll(() => pids).toHaveLength(2);
  const reason = "healthCheck failed 3 times in a row: it returned false";
  expect(failures[0]).toMatchObject({ kind: "failed", code: "HEALTH_CHECK_FAILED", reason });
  expect(warnings).toContain(`child web restarting: ${reason}`);
  expect(isRunning(Number(pids[0]))).toBe(false);
});

test("names the last error and its cause, without secrets", async () => {
  let count = 0;
  const cause = new Error("redis://ann:secret@cache is down");
  const { failures } = await supervise({ check: () => Promise.reject(new Error(`try ${++count}`, { cause })) });
  await expect.poll(() => failures[0]?.reason).toMatch(/in a row: try 3: redis:.*cache is down$/);
  expect(failures[0]?.reason).not.toContain("secret");
});

test("counts only failures in a row", async () => {
  let count = 0;
  const { failures } = await supervise({ check: () => ++count % 3 === 0, intervalMs: 5 });
  await expect.poll(() => count).toBeGreaterThan(12);
  expect(failures).toEqual([]);
});

test("aborts a slow check, and starts no other beside it", async () => {
  const signals: AbortSignal[] = [];
  const check = ({ signal }: { signal: AbortSignal }) => new Promise<boolean>(() => void signals.push(signal));
  const { failures } = await supervise({ check }, { restart: "temporary" });
  await expect.poll(() => failures[0]?.reason).toBe("healthCheck failed 3 times in a row: no answer within 50 ms");
  expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
});

test("does not count the time in which the supervisor is blocked", async () => {
  const check = vi.fn<() => Promise<boolean>>(async () => {
    await sleep(1);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 150);
    return sleep(1, true);
  });
  const { failures } = await supervise({ check, failuresMax: 1 });
  await expect.poll(() => check.mock.calls.length).toBeGreaterThan(2);
  expect(failures).toEqual([]);
});

test("aborts the running check at a stop, which is no failure", async () => {
  let running: AbortSignal | undefined;
  const check = ({ signal }: { signal: AbortSignal }) => {
    running = signal;
    void shop.stop();
    return once(signal, "abort").then(() => false);
  };
  const { shop, failures, warnings } = await supervise({ check, failuresMax: 1, intervalMs: 500 });
  await shop.ended;
  await expect.poll(() => running?.aborted).toBe(true);
  expect([...failures, ...warnings]).toEqual([]);
});

test.each([
  [() => true, "healthCheck must be"],
  [{}, "healthCheck.check"],
  [{ check: () => true, intervalMs: 0 }, "healthCheck.intervalMs"],
  [{ check: () => true, failuresMax: 1.5 }, "healthCheck.failuresMax"],
  [{ check: () => true, timeoutMs: 1 }, "timeoutMs"],
])("rejects the healthCheck %o", (healthCheck, text) => {
  expect(() => executable("sh", [], { healthCheck: healthCheck as never })).toThrow(text);
});
