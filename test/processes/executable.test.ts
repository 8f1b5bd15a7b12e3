import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { inspect } from "node:util";
import { expect, onTestFinished, test, vi } from "vitest";
import { type ChildFailure, type ChildSpec, createNode, executable, memoryTransport } from "../../src/index.js";
import type { ExecutableOptions, NodeOptions, Starter } from "../../src/index.js";
import { PATIENCE_MS } from "../support/patience.js";
import { isRunning } from "./processes.js";

const sh = (script: string, options?: ExecutableOptions): Starter => executable("sh", ["-c", script], options);

async function supervise(children: readonly ChildSpec[] = [], options: Partial<NodeOptions> = {}) {
  const warnings: string[] = [];
  const warn = (_fields: unknown, text?: string): void => void warnings.push(text ?? "");
  const logger = { debug() {}, info() {}, warn, error() {} };
  const supervision = { backoff: { baseMs: 1, maxMs: 10 } };
  const shop = createNode({ path: "shop", transport: memoryTransport(), children, logger, supervision, ...options });
  onTestFinished(() => shop.stop());
  const decided: string[] = [];
  shop.on("supervision.decided", ({ id, decision, exit }) => decided.push(`${id} ${decision} ${exit ?? ""}`.trim()));
  await shop.start();
  return { shop, decided, warnings };
}

function capture(stream: NodeJS.WriteStream): () => string {
  const write = vi.spyOn(stream, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  return () => write.mock.calls.map(([chunk]) => String(chunk)).join("");
}

test("passes env, cwd and literal arguments, and copies the output", async () => {
  const stdout = capture(process.stdout);
  const { shop, decided } = await supervise([], { treeId: "other" });
  const args = ["-c", 'echo "$GREETING $(pwd) $0 ${PATH:+path}"', "$HOME; *"];
  const start = executable("sh", args, { env: { GREETING: "hello" }, cwd: "/" });
  await shop.startChild({ id: "a", start, restart: "transient" });
  await expect.poll(() => decided).toEqual(["a started", "a ready", "a finished normal"]);
  expect(stdout()).toBe("hello / $HOME; * path\n");
});

test.each([
  ["once ready", undefined],
  ["before it is ready", { output: /never/ }],
])("reports the exit code and the last lines of stderr of a program that fails %s", async (_, ready) => {
  capture(process.stderr);
  const failures: ChildFailure[] = [];
  const onFailure = (failure: ChildFailure): "stop" => (failures.push(failure), "stop");
  const start = sh("seq 100000 >&2; echo bad config >&2; exit 78", ready && { ready });
  const { warnings } = await supervise([{ id: "a", start, onFailure, shutdown: "brutal_kill" }]);
  const end = expect.stringMatching(/100000\nbad config$/);
  await expect.poll(() => failures).toMatchObject([{ code: "78", reason: end, details: { stderr: end } }]);
  expect(warnings).toContainEqual(expect.stringMatching(/^child a failed and is not restarted: .*78.*bad config$/s));
});

test("appends a child's args, and rejects args that are no strings", async () => {
  const stdout = capture(process.stdout);
  const start = executable("sh", ["-c", 'echo "$0" "$@"; sleep 100', "a"], { ready: { output: /\n/ } });
  const { shop } = await supervise([], { supervision: { template: { start } } });
  await shop.startChild({ args: ["b", "c"] });
  await expect.poll(stdout).toBe("a b c\n");
  const error: unknown = await shop.startChild({ args: "--password=hunter2" }).catch((thrown: unknown) => thrown);
  expect(String(error)).toContain("the args of shop.2 must be an array of strings");
  expect(inspect(error, { depth: 5 })).not.toContain("hunter2");
});

test("counts an end by stopSignal as a shutdown", async () => {
  const { shop, decided } = await supervise();
  await shop.startChild({ id: "a", start: executable("sleep", ["100"], { stopSignal: "SIGINT" }) });
  await shop.terminateChild("a");
  expect(decided.at(-1)).toBe("a terminated shutdown");
});

test("warns once of zombies as PID 1", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  const pid = vi.spyOn(process, "pid", "get").mockReturnValue(1);
  onTestFinished(() => [warn, pid].forEach((spy) => spy.mockRestore()));
  const { shop } = await supervise();
  for (const id of ["a", "b"]) await shop.startChild({ id, start: sh("sleep 100") });
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining("--init"), expect.anything());
});

test("escalates beyond the restart limit, but not for exit code 75", async () => {
  const down = await supervise([{ id: "a", start: sh("exit 75") }]);
  const broken = await supervise([{ id: "a", start: sh("exit 1") }], { onFailed: "end" });
  expect(await broken.shop.ended).toBe("failed");
  await expect.poll(() => down.decided.filter((line) => line === "a restarting dependencyDown")[5]).toBeDefined();
  expect(down.decided.join()).not.toContain("escalated");
});

test("restarts with a sibling under one_for_all", async () => {
  const children = [
    { id: "a", start: executable("sleep", ["100"]) },
    { id: "b", start: sh("exit 1") },
  ];
  const { decided } = await supervise(children, { supervision: { strategy: "one_for_all" } });
  await expect.poll(() => decided).toContain("a restarting shutdown");
});

test.each([
  [executable("no-such-program"), "cannot run no-such-program: the program was not found in PATH"],
  [executable("sleep 1"), "no shell is used"],
  [executable("/etc/passwd"), "cannot run /etc/passwd: permission denied"],
  [sh("true", { cwd: "/no/such" }), "its cwd /no/such is not a directory"],
  [sh("true", { cwd: "/etc/passwd" }), "its cwd /etc/passwd is not a directory"],
  [sh("true", { ready: () => false }), "sh ended before it was ready: exit code 0"],
])("names the cause of a failed start (%#)", async (start, message) => {
  const { shop } = await supervise();
  await expect(shop.startChild({ id: "a", start })).rejects.toThrow(message);
});

test("kills a program that is not ready in time", async () => {
  const { shop } = await supervise();
  const start = sh("sleep 100", { ready: () => new Promise(() => {}) });
  await expect(shop.startChild({ id: "a", start, startTimeoutMs: 100 })).rejects.toThrow("not ready within 100 ms");
});

test("calls a ready function again after false and after an exception", async () => {
  const { shop } = await supervise();
  const ready = vi.fn<() => Promise<boolean>>().mockResolvedValue(true);
  ready.mockResolvedValueOnce(false).mockRejectedValueOnce(new Error("refused"));
  await shop.startChild({ id: "a", start: sh("sleep 100", { ready }) });
  expect(ready).toHaveBeenCalledTimes(3);
});

test("does not take another process's port for the program's", async () => {
  const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const { shop } = await supervise();
  const start = sh("sleep 100", { ready: { port } });
  await expect(shop.startChild({ id: "a", start })).rejects.toThrow(`ready.port ${port} is in use`);
});

test("kills a program that ignores SIGTERM, with its descendants", async () => {
  const stdout = capture(process.stdout);
  const { shop, decided } = await supervise();
  const start = sh("trap '' TERM; sleep 100 & echo $!; printf u; sleep 0.05; echo p; wait", {
    ready: { output: /^up$/g },
  });
  await shop.startChild({ id: "a", start, shutdown: 100 });
  await shop.terminateChild("a");
  expect(decided).toContainEqual(expect.stringContaining("a killed"));
  expect(isRunning(Number.parseInt(stdout()))).toBe(false);
});

test("lets the program behind a wrapper finish its stop", async () => {
  const stdout = capture(process.stdout);
  const { shop, decided } = await supervise();
  const script = "(trap 'sleep 0.3; echo saved; exit' TERM; sleep 100 & echo up; wait) & wait";
  await shop.startChild({ id: "a", start: sh(script, { ready: { output: /up/ } }), shutdown: PATIENCE_MS });
  await shop.terminateChild("a");
  expect([stdout(), decided.at(-1)]).toEqual(["up\nsaved\n", "a terminated shutdown"]);
});

test("tells a watcher of the program's crash", async () => {
  const stdout = capture(process.stdout);
  const { shop } = await supervise();
  const start = sh("echo $$; exec sleep 100", { ready: { output: /\d\n/ } });
  await shop.startChild({ id: "a", start, restart: "temporary" });
  const watch = shop.watch("shop.a");
  process.kill(Number.parseInt(stdout()), "SIGKILL");
  expect(await watch.ended).toMatchObject({ kind: "failed", reason: "SIGKILL" });
});

test.each([
  ["command", () => executable("")],
  ["args", () => executable("sh", { cwd: "/" } as never)],
  ["shell", () => sh("", { shell: true } as never)],
  ["stopSignal", () => sh("", { stopSignal: "SIGNONE" })],
  ["stopGroup", () => sh("", { stopGroup: "no" as never })],
  ["cwd", () => sh("", { cwd: 1 as never })],
  ["ready", () => sh("", { ready: { port: 1, output: /a/ } })],
  ["ready.port", () => sh("", { ready: { port: 0 } })],
  ["ready.output", () => sh("", { ready: { output: "up" as never } })],
])("rejects a wrong %s", (option, declare) => {
  expect(declare).toThrow(expect.objectContaining({ code: "INVALID_OPTION", option }));
});
