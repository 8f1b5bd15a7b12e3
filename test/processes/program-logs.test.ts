/** What a program prints with each value of the option `logger`. */
import { execFile, type PromiseWithChild } from "node:child_process";
import { randomUUID } from "node:crypto";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, inject, it, onTestFinished } from "vitest";
import { createNode, executable, memoryTransport } from "../../src/index.js";
import { SimulatedWorld } from "../../src/testing/index.js";

const PRELUDE = `
import { childProcess, createClient, createNode, memoryTransport, pool, runChild, workerThread } from "fractal-tree";
const transport = memoryTransport();
const commands = { reserve() { throw new Error("closed"); } };
const leaf = async ({ path, transport }) => { await null; return createNode({ path, transport, commands }); };
`;

function run(source: string): PromiseWithChild<{ readonly stdout: string; readonly stderr: string }> {
  const file = join(inject("programs"), `logging-${randomUUID()}.mjs`);
  writeFileSync(file, PRELUDE + source);
  onTestFinished(() => rmSync(file));
  return promisify(execFile)(process.execPath, [file]);
}

const failing = (logger: string): string => `
  const start = () => { throw new Error("STRIPE_KEY is not set"); };
  const children = Array.from({ length: 200 }, (_, index) => ({ id: "c" + index, start, restart: "temporary" }));
  const shop = createNode({ path: "shop", transport, children, logger: ${logger} });
  const last = new Promise((resolve) => shop.on("child.exited", ({ id }) => id === "c199" && resolve()));
  await shop.start();
  await last;
  await shop.stop();`;

it("prints why children cannot start, and counts the repeats", async () => {
  const { stderr } = await run(failing("undefined"));
  expect(stderr.split("\n").filter((line) => line.includes("[child.crashed]"))).toEqual([
    expect.stringContaining("STRIPE_KEY is not set (path shop.c0)"),
    expect.stringContaining("199 more"),
  ]);
});

it("prints a failure and the count of repeats although the program exits at once", async () => {
  const { stderr } = await run(`
    const shop = createNode({ path: "shop", transport });
    await shop.start();
    const start = () => { throw new Error("no key"); };
    for (const id of ["c1", "c2"]) await shop.startChild({ id, start, restart: "temporary" }).catch(() => {});
    const failed = shop.until("FAILED");
    shop.fail("disk full");
    await failed;
    process.exit();`);
  expect(stderr.match(/disk full/g)).toHaveLength(1);
  expect(stderr).toContain("1 more not printed");
});

it("keeps running at a level after the reader of stdout has gone", async () => {
  const running = run(`
    for (let round = 0; round < 5; round++) {
      const shop = createNode({ path: "shop", transport, logger: "info" });
      await shop.start();
      await shop.stop();
      await new Promise(setImmediate);
    }
    console.error("done");`);
  running.child.stdout?.destroy();
  expect((await running).stderr).toBe("done\n");
});

it("hides a secret in the error of the hook before a stop", async () => {
  const { stderr } = await run(`
    import { stopOnSignals } from "fractal-tree";
    const shop = createNode({ path: "shop", transport });
    await shop.start();
    stopOnSignals(shop, { before() { throw new Error("postgres://ann:s3cret@db"); } });
    process.emit("SIGTERM");`);
  expect(stderr).toContain("postgres://***@db");
  expect(stderr).not.toContain("s3cret");
});

it("prints nothing at the level silent", async () => {
  expect(await run(failing('"silent"'))).toEqual({ stdout: "", stderr: "" });
});

it("prints nothing for a start, a deploy, a stop, or an error that reaches its caller", async () => {
  const printed = await run(`
    const shop = createNode({ path: "shop", transport, children: [{ id: "stock", start: leaf }, pool("orders")] });
    await shop.start();
    for (const path of ["shop.orders.old", "shop.orders.new"]) {
      const member = createNode({ path, transport });
      await member.start();
      await shop.until("SYNCHRONIZED");
      await member.until("SYNCHRONIZED");
      await member.stop();
    }
    const remote = createNode({ path: "shop.remote", transport });
    await remote.start();
    const client = createClient({ root: "shop", name: "web", transport });
    await client.call("shop.stock", "reserve").catch(() => {});
    await shop.tryCommand("missing", "reserve", null, { timeoutMs: 10 });
    await shop.terminateChild("stock");
    await shop.restartChild("stock");
    for (const each of [shop, remote, client]) await each.stop();`);
  expect(printed).toEqual({ stdout: "", stderr: "" });
});

it.each([
  ["a node", `const top = createNode({ path: "shop", transport, ...options }); const node = top; await top.start();`],
  [
    "an application",
    `const top = await startApp({ name: "shop", storage: "memory", ...options }); const { node } = top;`,
  ],
])("gives the level of %s to its whole subtree", async (_, start) => {
  const { stdout } = await run(`
    import { startApp } from "fractal-tree/app";
    const branch = ({ path, transport }) => createNode({ path, transport, children: [{ id: "leaf", start: leaf }] });
    if (process.env.IS_CHILD) await runChild(branch);
    else {
      process.env.IS_CHILD = "1";
      const self = new URL(import.meta.url);
      const starters = { local: branch, thread: workerThread(self), process: childProcess(self) };
      const options = { logger: "error", children: Object.entries(starters).map(([id, start]) => ({ id, start })) };
      ${start}
      await node.until("SYNCHRONIZED");
      for (const id in starters) await node.tryCommand(id + ".leaf", "reserve");
      await top.stop();
    }`);
  const lines = stdout.trim().split("\n");
  expect(lines.map((line): unknown => JSON.parse(line))).toMatchObject(
    ["local", "thread", "process"].map((id) => ({
      level: 50,
      path: expect.stringContaining(`.${id}.leaf`) as string,
      err: { message: "closed" },
    })),
  );
});

it("warns of a remote child that was killed", async () => {
  const warnings: object[] = [];
  const logger = { debug() {}, info() {}, warn: (fields: object) => void warnings.push(fields), error() {} };
  const world = new SimulatedWorld({ seed: 1 });
  world.process("shop", (here) => createNode({ path: "shop", logger, ...here }));
  world.process("orders", (here) => createNode({ path: "shop.orders", ...here }));
  await world.until(() => world.node("shop").child("orders")?.link === "alive", { withinMs: 5_000 });
  world.kill("orders");
  await world.until(() => warnings.length > 0, { withinMs: 60_000 });
  expect(warnings).toEqual([{ event: "child.lost", path: "shop", id: "orders" }]);
});

it.each(["report-tool -ps3cret", "KEY='a s3cret' report-tool", "report-tool postgres://ann:s3cret@db/shop"])(
  "names only the program of the command %s",
  async (command) => {
    await using shop = createNode({ path: "shop", transport: memoryTransport() });
    await shop.start();
    await expect(shop.startChild({ id: "report", start: executable(command) })).rejects.toThrow("run report-tool …: ");
  },
);

it("names the actor that waits for a failed task", async () => {
  const { stderr } = await run(`
    import { actorKind, fromTask, operation, startApp, task } from "fractal-tree/app";
    import { createMachine } from "xstate";
    const charge = task("charge", operation(), { retry: { maxAttempts: 1 } });
    const states = { paying: { invoke: { src: "charge", onError: "unpaid" } }, unpaid: {} };
    const order = actorKind("order", createMachine({ initial: "paying", states }, { actors: { charge: fromTask(charge) } }));
    const tasks = charge.handler(() => Promise.reject(new Error("declined")));
    const app = await startApp({ name: "shop", storage: "memory", actors: [order], tasks });
    process.once("warning", () => app.stop());
    await app.actors.of(order).create("o-17");
  `);
  expect(stderr).toMatch(/\[task\.failed].*order.*o-17/);
});

it("keeps a thread and its supervisor running after the reader of stdout has gone", async () => {
  const running = run(`
    import { isMainThread } from "node:worker_threads";
    const print = () => new Promise((resolve) => process.stdout.write("x".repeat(100_000), () => resolve()));
    if (isMainThread) {
      const shop = createNode({ path: "shop", transport, children: [{ id: "a", start: workerThread(new URL(import.meta.url)) }] });
      await shop.start();
      await shop.until("SYNCHRONIZED");
      console.log("ready");
      for (let round = 0; round < 5; round++) await shop.command("a", "print");
      await shop.stop();
      console.error("done");
    } else await runChild(({ path, transport }) => createNode({ path, transport, commands: { print } }));`);
  running.child.stdout?.destroy();
  expect((await running).stderr).toBe("done\n");
});

it.each([
  ["trace", /"path":"shop\.a".*COORD_READY/],
  ["fatal", /^$/],
])("at the level %s a child prints %s", async (level, printed) => {
  const { stdout } = await run(`
    const shop = createNode({ path: "shop", transport, logger: "${level}", children: [{ id: "a", start: leaf }] });
    await shop.start();
    await shop.command("a", "reserve").catch(() => {});
    await shop.stop();`);
  expect(stdout).toMatch(printed);
});
