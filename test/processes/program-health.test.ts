import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { type ChildFailure, createNode, executable, memoryTransport, nodeOperations } from "../../src/index.js";
import type { ExecutableHealthCheck, OwnedChildSpec } from "../../src/index.js";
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

test("shows the check and its last error in the incident", async () => {
  const { shop, pids } = await supervise({ check: () => Promise.reject(new Error("status 503")) });
  await expect.poll(() => pids).toHaveLength(2);
  const [first] = await shop.call("shop", nodeOperations.incidents, { path: "shop.web" });
  expect(first).toMatchObject({ kind: "restart", path: "shop.web" });
  expect(first?.text).toContain("healthCheck failed 3 times in a row: status 503");
});

// Node throws this for a host name with several addresses, such as localhost.
const ALL_REFUSED = new AggregateError([new Error("ECONNREFUSED ::1"), new Error("ECONNREFUSED 127.0.0.1")], "");

test.each([
  ["a socket", ALL_REFUSED],
  ["fetch", new TypeError("fetch failed", { cause: ALL_REFUSED })],
])("names the error of each address that %s has tried", async (_, error) => {
  const { failures } = await supervise({ check: () => Promise.reject(error), failuresMax: 1 });
  await expect.poll(() => failures[0]?.reason).toContain(": ECONNREFUSED ::1, ECONNREFUSED 127.0.0.1");
});

test("lets a check that has passed close its socket", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const closedWithError: boolean[] = [];
  const check: ExecutableHealthCheck["check"] = async ({ signal }) => {
    const socket = connect({ host: "127.0.0.1", port, signal });
    await once(socket, "connect");
    socket.end().on("close", (hadError) => closedWithError.push(hadError));
    return true;
  };
  await supervise({ check, intervalMs: 1_000 });
  await expect.poll(() => closedWithError).not.toEqual([]);
  expect(closedWithError[0]).toBe(false);
});

test("aborts the signal of every check in the end", async () => {
  const signals: AbortSignal[] = [];
  const check: ExecutableHealthCheck["check"] = ({ signal }) => signals.push(signal) === 1;
  const { failures } = await supervise({ check, failuresMax: 1 }, { restart: "temporary" });
  await expect.poll(() => failures).not.toEqual([]);
  expect(signals.slice(0, 2).map(({ aborted }) => aborted)).toEqual([true, true]);
});

test("survives an abort listener that throws", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const check = vi.fn<ExecutableHealthCheck["check"]>(() => true);
  check.mockImplementationOnce(({ signal }) => {
    signal.addEventListener("abort", () => {
      throw new Error("already closed");
    });
    return true;
  });
  await supervise({ check });
  await expect.poll(() => check.mock.calls.length).toBeGreaterThan(1);
  expect(String(warn.mock.calls[0]?.[0])).toContain("an abort listener of a healthCheck failed");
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
  [{ check: (): boolean => true, intervalMs: 0 }, "healthCheck.intervalMs"],
  [{ check: (): boolean => true, failuresMax: 1.5 }, "healthCheck.failuresMax"],
  [{ check: (): boolean => true, timeoutMs: 1 }, "timeoutMs"],
])("rejects the healthCheck %o", (healthCheck, text) => {
  expect(() => executable("sh", [], { healthCheck: healthCheck as never })).toThrow(text);
});
