/** The built commands against a tree at a real server, with the permissions of a client; `top` in a real terminal. */
import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { call } from "../../src/cli/terminal/call.js";
import { explain } from "../../src/cli/terminal/explain.js";
import { hold } from "../../src/cli/terminal/hold.js";
import { Top } from "../../src/cli/terminal/top.js";
import { TreePage } from "../../src/cli/terminal/tree-page.js";
import { tree as list } from "../../src/cli/terminal/tree.js";
import { visit } from "../../src/cli/terminal/visit.js";
import { contract, HandlerError, memoryLog, nodeOperations, operation } from "../../src/index.js";
import { clientPermissions } from "../../src/nats.js";
import { hosting } from "../../src/services.js";
import { workflows } from "../../src/workflows.js";
import { explainedAt, printedLink } from "../operations/dashboard/link.js";
import { authorization, type LiveTree, startTree, TREE } from "../nats/permissions/permission-stage.js";
import { gate } from "../tree/node/kit.js";
import { requiredProgram } from "../support/required-programs.js";
import { eventually } from "../support/eventually.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { MAIN, reusingCli, startCli } from "./run-cli.js";

const runCli = reusingCli();
const PATIENT = ["--timeout-ms", String(PATIENCE_MS)];
let server: NatsServer;
let tree: LiveTree;
let env: NodeJS.ProcessEnv;
let tmuxProgram: string;

beforeAll(async () => {
  tmuxProgram = await requiredProgram("tmux");
  const cli = clientPermissions({ tree: TREE, root: "shop", name: "cli" });
  server = await startNatsServer({ config: authorization({ admin: null, cli }) });
  env = {
    NATS_URL: server.url,
    NATS_USER: "cli",
    NATS_PASSWORD: "pw",
    FRACTAL_TREE_NAME: TREE,
    FRACTAL_TREE_ROOT: "shop",
  };
  const nodes = [
    { path: "shop", ...hosting(memoryLog()) },
    { path: "shop.a", children: [{ id: "x" }] },
    { path: "shop.a.x", version: "1.2", commands: { echo: (input: unknown) => input } },
  ];
  tree = await startTree(server, nodes, () => "admin");
}, 4 * PATIENCE_MS);
afterAll(async () => {
  await tree[Symbol.asyncDispose]();
  await server.stop();
});

const run = async (line: string, code = 0) => (await runCli([...line.split(" "), ...PATIENT], { env, code })).stdout;
const json = async (line: string, code = 0): Promise<unknown> => JSON.parse(await run(`${line} --json`, code));

/** What a command prints, without the cost of a process. */
async function printed(command: typeof call, line: string, more: NodeJS.ProcessEnv = {}): Promise<string> {
  using log = vi.spyOn(console, "log").mockImplementation(() => {});
  using error = vi.spyOn(console, "error").mockImplementation(() => {});
  for (const [name, value] of Object.entries({ ...env, ...more })) vi.stubEnv(name, value);
  await command([...PATIENT, ...line.split(" ")]).finally(() => vi.unstubAllEnvs());
  return [...log.mock.calls, ...error.mock.calls].join("\n");
}

test("tree", async () => {
  expect(await run("tree --verbose")).toMatch(/^NODE +STATE +EPOCH .*\nshop .* ft[.-]/);
  expect(await run("tree")).toMatch(
    /^NODE +STATE +RESTARTS .*\nshop .* -\n {2}a .*\n {4}x +SYNCHRONIZED .* 1\.2 +echo\n$/,
  );
  expect(await json("tree shop.a --depth 0")).toMatchObject([{ path: "shop.a" }]);
});

test("call", async () => {
  expect(await json('call shop.a.x echo {"n":1}')).toEqual({ n: 1 });
  expect(await run("call shop.a.x")).toBe("echo\n");
  expect(await json("call shop.a.x other", 1)).toMatchObject({
    error: { code: "UNKNOWN_COMMAND", status: "notStarted" },
  });
});

test("call lists the application's operations with their inputs, and tells a handler's code", async () => {
  const input = z.object({ sku: z.string().nullable(), to: z.array(z.enum(["eu", "us"])).optional() });
  const orders = contract("orders", 1, { reserve: operation({ input, output: z.unknown() }) });
  const refusal = new HandlerError("OUT_OF_STOCK", { message: "too few", details: { left: 2 } });
  tree.node("shop").serve(orders, { reserve: () => Promise.reject(refusal) });
  expect(await printed(call, "shop")).toBe('orders@1.reserve  { "sku": string | null, "to"?: ["eu" | "us", …] }');
  expect(await printed(call, 'shop orders@1.reserve {"sku":"A"}')).toContain('too few (OUT_OF_STOCK {"left":2})');
});

test.each([
  [list, "--root other --timeout-ms 20", "give it by --root"],
  [call, "a.x --timeout-ms 20", "another name than a, begin the path with it"],
  [call, "shop reserve", "call PATH lists"],
  [explain, "run elsewhere", "set FRACTAL_TREE_POSTGRES_URL"],
])("a failure says what to do: %#", async (command, line, advice) => {
  expect(await printed(command, line, { NATS_USER: "admin" })).toContain(advice);
});

test("dashboard prints its link, and serves until it is interrupted", async () => {
  const { child, ended } = startCli(["dashboard", ...PATIENT], { env });
  onTestFinished(() => void child.kill("SIGKILL"));
  expect(await explainedAt(await printedLink(child.stdout, "is at "), "shop.a")).toContain("shop.a is SYNCHRONIZED");
  child.kill("SIGINT");
  expect((await ended).code).toBe(130);
});

test("watch prints changes until it is interrupted", async () => {
  const { child, ended } = startCli(["watch", "shop.a", "--json", ...PATIENT], { env });
  onTestFinished(() => void child.kill("SIGKILL"));
  let output = "";
  child.stdout?.on("data", (text: Buffer) => (output += text.toString()));
  await tree.node("shop.a").startChild({ id: "late", remote: true });
  await eventually(() => expect(output).toContain('"type":"added","path":"shop.a.late"'));
  tree.node("shop.a").deleteChild("late");
  await eventually(() => expect(output).toContain('"type":"removed","path":"shop.a.late"'));
  child.kill("SIGINT");
  expect(await ended).toMatchObject({ code: 130, stderr: "" });
});

test("hold and explain", async () => {
  await using flows = workflows(tree.node("shop"), { executors: { work: () => 1 }, pollMs: 50 });
  await flows.create([{ id: "work" }], { id: "r1" });
  expect(await json("hold run r1 --step work --reason audit")).toMatchObject({ held: true });
  const result = flows.execute("r1");
  await eventually(async () => expect((await flows.explain("r1")).steps[0]?.explanation).toMatch(/paused/));
  expect(await run("explain run r1")).toMatch(/work: .*paused/);
  expect(await run("hold run r1 --step work --release")).toBe("step work of run r1 is released\n");
  expect((await result).status).toBe("completed");
  await flows.start([{ id: "approve", signal: "go" }], { id: "r2" });
  await printed(hold, "run r2 --reason freeze", { USER: undefined });
  expect(await printed(explain, "run r2")).toMatch(new RegExp(`held by ${userInfo().username} .*freeze`));
});

test("hold of a node", async () => {
  expect(await json("hold node shop.a.x --reason audit")).toMatchObject({ kind: "node", held: true });
  const echo = tree.node("shop").command("a.x", "echo", 1, { timeoutMs: PATIENCE_MS });
  expect(await run("hold node shop.a.x --release")).toContain("1 had waited");
  expect(await echo).toBe(1);
});

test("a failed action is recorded, although its command ends at once", async () => {
  await printed(hold, "node shop.nobody");
  const told = () => tree.node("shop").call("shop", nodeOperations.incidents, { path: "shop.nobody" });
  await expect.poll(told).toMatchObject([{ text: expect.stringContaining("did not succeed") as string }]);
});

// As when `q` is pressed in top: the client ended first, and the record had no way to the root.
test("an action that is under way when its command ends is recorded", async () => {
  const [begun, done] = [gate(), gate()];
  const slow = contract("slow", 1, { go: operation<undefined, void>() });
  onTestFinished(tree.node("shop.a").serve(slow, { go: () => (begun.open(), done.opened) }));
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  await visit({ flags: { "timeout-ms": String(PATIENCE_MS) }, usage: "" }, async ({ observer }) => {
    observer.act("node.command", { path: "shop.a", name: slow.go.command }, { who: "ada" }).catch(() => {});
    await begun.opened;
  }).finally(() => vi.unstubAllEnvs());
  done.open();
  const told = () => tree.node("shop").call("shop", nodeOperations.incidents, { path: "shop.a" });
  await expect.poll(told).toContainEqual(expect.objectContaining({ by: "ada" }));
});

test.each([
  [list, "--depth x", "--depth must be a whole number"],
  [list, "a b", "Unexpected argument 'b'"],
  [call, "shop echo {", "INPUT must be JSON"],
  [explain, "thing a", "one of node, task"],
  [hold, "node shop --step a", "--step applies only to a run"],
  [hold, "run", "ID is missing"],
])("bad arguments: %#", async (command, line, message) => {
  await expect(command(line.split(" "))).rejects.toThrow(message);
});

test.each([
  ["tree a..b", 2, "BAD_ARGUMENTS", "PATH must be"],
  ["tree --dance", 2, "BAD_ARGUMENTS", "Unknown option"],
  ["raft status --servers 127.0.0.1:1", 1, "TRANSPORT_UNAVAILABLE", "cannot reach NATS"],
])("%s fails in JSON with --json", async (line, exitCode, code, message) => {
  expect(await json(line, exitCode)).toEqual({ error: { code, message: expect.stringContaining(message) as string } });
});

test("what tmux shows of top equals the model, through keys, changes and a new size", async () => {
  const folder = await mkdtemp(join(tmpdir(), "top-"));
  const own = ["-u", "-f", "/dev/null", "-S", join(folder, "socket")];
  const tmux = async (...args: string[]) =>
    (await promisify(execFile)(tmuxProgram, [...own, ...args], { env: { ...process.env, ...env } })).stdout;
  const command = [
    "sh",
    "-c",
    'echo before; "$@"; echo "ended $?"; read line',
    "sh",
    process.execPath,
    MAIN,
    "top",
    "shop.a",
    ...PATIENT,
  ];
  await tmux("new-session", "-d", "-x", "100", "-y", "14", ...command);
  onTestFinished(() => tmux("kill-server").then(() => rm(folder, { recursive: true })));
  using view = await tree.node("shop").followTree("shop.a", { timeoutMs: PATIENCE_MS });
  const page = new TreePage(view, () => ({}));
  const model = new Top({ pages: {}, allowsActions: false, changed() {}, quit() {} }, page);
  let size = { columns: 100, rows: 14 };
  const shows = (part: string) =>
    eventually(async () => {
      const capture = await tmux("capture-pane", "-p");
      page.take({ changed: [], removed: [] });
      expect(capture).toBe(
        model
          .frame(size)
          .map(({ text }) => `${text.trimEnd()}\n`)
          .join(""),
      );
      expect(capture).toContain(part);
    });
  await shows("echo");
  await tree.node("shop.a").startChild({ id: "late", remote: true });
  await shows("no process");
  for (const [sent, key, part] of [
    ["?", "?", "MEANING"],
    ["Escape", "escape", "[3]"],
    ["/", "/", "/_"],
    ["x", "x", "[1]"],
    ["Enter", "return", "read-only"],
  ] as const) {
    await tmux("send-keys", sent);
    model.press(key);
    await shows(part);
  }
  size = { columns: 30, rows: 6 };
  await tmux("resize-window", "-x", "30", "-y", "6");
  await shows("shop.a.x");
  await tmux("send-keys", "q");
  await eventually(async () => expect(await tmux("capture-pane", "-p", "-S", "-")).toMatch(/before\s+ended 0/));
});
