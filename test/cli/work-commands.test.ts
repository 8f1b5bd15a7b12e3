/** `fractal-tree task`, `run`, `schedule` and `group` against a tree on a real server. */
import { existsSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { createMachine } from "xstate";
import { actorKind, actors, fromTask, fromWorkflow, memoryActors } from "../../src/actors.js";
import { createNode, HandlerError, memoryLog, type Node, operation, type Transport } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { hosting, schedules, task, tasks, workstreams } from "../../src/services.js";
import { stepType, workflow, workflows, type Workflows } from "../../src/workflows.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { failureOf, folderWith } from "../workstreams/kit.js";
import { reusingCli, shopCli } from "./run-cli.js";

let server: NatsServer;
let transport: Transport;
let shop: Node;
let flows: Workflows;
const broken = new Set(["mail", "flaky", "refund", "stuck"]);

function unlessBroken(name: string): void {
  if (broken.has(name)) throw new HandlerError("DOWN", { message: `${name} is down`, retryable: false });
}

beforeAll(async () => {
  server = await startNatsServer();
  transport = await connectNats({ servers: server.url, tree: "shop" });
  shop = createNode({ path: "shop", transport, ...hosting(memoryLog()) });
  await shop.start();
  await tasks(shop).work({ mail: () => unlessBroken("mail"), report: () => "done" });
  const executors = {
    pay: () => "paid",
    stuck: () => unlessBroken("stuck"),
    flaky: () => unlessBroken("flaky"),
    refund: () => unlessBroken("refund"),
  };
  flows = workflows(shop, { executors });
});
afterAll(async () => {
  await shop.stop();
  await transport.close();
  await server.stop();
});

const runCli = reusingCli();
const cli = shopCli(() => server.url, runCli);

async function create(type: string, ...ids: readonly string[]): Promise<void> {
  for (const id of ids) (await tasks(shop).create({ id, type, retry: { maxAttempts: 1 } })).result.catch(() => {});
}

const stateOf = async (id: string) => (await tasks(shop).explain(id)).state;
const statusOf = async (id: string) => (await flows.get(id)).status;

test("task lists the newest first, and retries or cancels what matches a filter", async () => {
  await create("mail", "mail-1", "mail-2");
  await create("print", "print-1", "print-2");
  await create("scan", "scan-1");
  await expect.poll(() => stateOf("mail-2")).toBe("dead");
  expect(await cli("task list --type print")).toMatch(/^TASK .*\nprint-2 +print +waiting .*\nprint-1 .*\n$/);
  broken.delete("mail");
  expect(await cli("task retry --all --type mail")).toBe("2 tasks queued again\n");
  await Promise.all(["mail-1", "mail-2"].map((id) => tasks(shop).result(id)));
  expect(JSON.parse(await cli("task cancel --all --type print --json"))).toMatchObject({ count: 2 });
  expect([await stateOf("print-1"), await stateOf("scan-1")]).toEqual(["cancelled", "waiting"]);
});

test("task shows the progress of a long bulk action on stderr", async () => {
  await Promise.all(Array.from({ length: 1_100 }, () => tasks(shop).create({ type: "spam" })));
  const env = { NATS_URL: server.url, FRACTAL_TREE_NAME: "shop" };
  const { stdout, stderr } = await runCli(["task", "cancel", "--all", "--type", "spam"], { env });
  expect(stdout).toBe("1100 tasks cancelled\n");
  expect(stderr).toMatch(/^fractal-tree: \d+ of 1100 done$/m);
});

test("task runs a delayed task now", async () => {
  await tasks(shop).create({ type: "report", id: "tomorrow", delayMs: 86_400_000 });
  expect(await cli("task run tomorrow")).toBe("task tomorrow is due now\n");
  expect(await tasks(shop).result("tomorrow")).toBe("done");
  expect(await cli("task run tomorrow", 1)).toContain("it is completed, not delayed");
});

test("task pauses and resumes a type", async () => {
  await cli("task pause report --reason maintenance");
  await create("report", "report-1");
  expect(await cli("task paused")).toMatch(/\nreport .*_clients\.cli.* maintenance\n/);
  expect(await stateOf("report-1")).toBe("waiting");
  await cli("task resume report");
  expect(await tasks(shop).result("report-1")).toBe("done");
});

test("run shows the definition's version and a wait's deadline, and sends a signal", async () => {
  await flows.define({ name: "approval", steps: [{ id: "decide", firstOf: ["yes", "no"], timeoutMs: 86_400_000 }] });
  await flows.start("approval", { id: "approval-1" });
  await expect.poll(async () => (await flows.get("approval-1")).steps["decide"]?.dueMs).toBeDefined();
  const day = new Date((await flows.get("approval-1")).steps["decide"]?.dueMs ?? 0).toISOString().slice(0, 10);
  expect(await cli("run list --waits-for signal:yes")).toMatch(
    new RegExp(`\napproval-1 +approval v1 +running .* ${day}T`),
  );
  await cli('run signal approval-1 yes {"limit":5}');
  expect((await flows.result("approval-1")).output).toEqual({ decide: { signal: "yes", value: { limit: 5 } } });
});

test("run retries and cancels what matches a filter", async () => {
  for (const id of ["flaky-1", "flaky-2"])
    await flows.run({ name: "sync", steps: [{ id: "flaky" }] }, { id }).catch(() => {});
  for (const tag of ["eu", "us"]) await flows.start([{ id: "wait", signal: "go" }], { id: tag, tags: [tag] });
  broken.delete("flaky");
  expect(await cli("run retry --all --name sync")).toBe("2 runs retried\n");
  await Promise.all(["flaky-1", "flaky-2"].map((id) => flows.result(id)));
  expect(await cli("run cancel --all --tag eu")).toBe("1 run cancelled\n");
  await expect.poll(() => statusOf("eu")).toBe("cancelled");
  expect(await statusOf("us")).toBe("running");
});

test("task and run take explain as a subcommand, and run pauses and resumes", async () => {
  expect(await cli("task explain scan-1")).toMatch(/^no worker .*scan/);
  expect(JSON.parse(await cli("task explain scan-1 --json"))).toMatchObject({ kind: "task", id: "scan-1" });
  await cli("run pause us --reason audit");
  expect(await statusOf("us")).toBe("paused");
  expect(await cli("run explain us")).toMatch(/is paused.*audit/s);
  await cli("run resume us");
  expect(await statusOf("us")).toBe("running");
});

test("run --all exits with 1 if a run could not be changed", async () => {
  const steps = [
    { id: "pay", undo: "stuck" },
    { id: "stuck", dependencies: ["pay"] },
  ];
  await flows.run({ name: "undone", steps }, { id: "undone-1" }).catch(() => {});
  await expect.poll(async () => (await flows.get("undone-1")).undo).toBe("failed");
  const env = { NATS_URL: server.url, FRACTAL_TREE_NAME: "shop" };
  const { stdout } = await runCli(["run", "retry", "--all", "--name", "undone", "--json"], { env, code: 1 });
  expect(JSON.parse(stdout)).toMatchObject({ count: 0, failed: 1 });
  await flows.delete("undone-1");
});

test("run retries a failed undo", async () => {
  broken.add("flaky");
  await flows
    .run(
      [
        { id: "pay", undo: "refund" },
        { id: "flaky", dependencies: ["pay"] },
      ],
      { id: "order-1" },
    )
    .catch(() => {});
  expect(await cli("run list --waits-for retryUndo")).toMatch(/\norder-1 .* failed \(undo failed\)/);
  broken.delete("refund");
  await cli("run retry-undo order-1");
  await expect.poll(async () => (await flows.get("order-1")).undo).toBe("completed");
});

test("run names the steps that a retry may repeat, beforehand and afterwards", async () => {
  broken.add("flaky");
  const steps = [{ id: "flaky" }, { id: "pay", dependencies: ["flaky"], trigger: "all_done" }] as const;
  for (const id of ["twice-1", "twice-2", "kept-1", "kept-2"])
    await flows.run(steps, { id, tags: [id] }).catch(() => {});
  expect(await cli("run explain twice-1")).toContain("in a retry, 1 step may take effect twice: pay");
  expect(await cli("run retry twice-1")).toContain("1 step may take effect twice: pay");
  expect(await cli("run retry --all --tag twice-2")).toContain("twice: pay of run twice-2");
  const kept = "the idempotency key is kept for 1 step: pay";
  expect(await cli("run explain kept-1")).toContain(`in a retry with --keep-keys, ${kept}`);
  expect(await cli("run retry kept-1 --keep-keys")).toContain(`kept: 0); ${kept}`);
  expect(await cli("run retry --all --tag kept-2 --keep-keys")).toContain(`retried; ${kept} of run kept-2`);
});

test("task and run show what an actor has given up, and retry it only with --force", async () => {
  const nothing = operation<void, void>();
  const mail = fromTask(task("mail", nothing));
  const sync = fromWorkflow(workflow("refunding", nothing).step("refund", stepType("refund", nothing)).build());
  const states = {
    mailing: { invoke: { src: mail, onError: "refunding" } },
    refunding: { invoke: { src: sync, onError: "failed" } },
    failed: {},
  };
  const kind = actorKind("order", createMachine({ initial: "mailing", states }));
  broken.add("mail").add("refund");
  await actors(shop).host([kind], { state: memoryActors() });
  await actors(shop).of(kind).create("o-1");
  await expect.poll(() => flows.list({ name: "refunding" })).toMatchObject([{ isAwaited: false }]);
  broken.clear();
  for (const [noun, filter] of [
    ["task", "--state dead"],
    ["run", "--name refunding"],
  ]) {
    const [, id = ""] = /\n(order-\S+) .* order o-1 no longer waits\n/.exec(await cli(`${noun} list ${filter}`)) ?? [];
    expect(await cli(`${noun} retry ${id}`, 1)).toContain("no longer waits for it");
    expect(await cli(`${noun} retry ${id} --force`)).toContain("again");
  }
});

test("schedule lists, pauses, runs and resumes", async () => {
  await schedules(shop).declare("yearly", { cron: "0 0 1 1 *", timeZone: "Asia/Tokyo", task: { type: "report" } });
  expect(await cli("schedule list")).toMatch(
    /\nyearly +0 0 1 1 \* \(Asia\/Tokyo\) +task report +\d{4}-12-31T15:00:00Z/,
  );
  await cli("schedule pause yearly");
  const [id = ""] = /yearly@\S+/.exec(await cli("schedule run yearly")) ?? [];
  expect(await tasks(shop).result(id)).toBe("done");
  expect(await cli("schedule resume yearly")).toContain("its next tick is at");
  expect(await cli("schedule pause monthly", 1)).toContain("there is no schedule monthly");
});

test("group lists a failed group, and explains where its files are", async () => {
  const [service, target] = [workstreams(shop), await folderWith()];
  await using _ = await service.work({ draw: ({ id, writeFile }) => writeFile("logo.svg", id) });
  await (await service.open("sketch", { target, streams: [{ id: "draw" }] })).converge();
  const streams = ["ann", "bob"].map((id) => ({ id, type: "draw" }));
  await failureOf(await service.open("rebrand", { target, streams }));
  expect(await cli("group list --state failed")).toMatch(/^GROUP .*\nrebrand +failed .*logo\.svg was changed by .*\n$/);
  expect(await cli("group explain rebrand")).toMatch(/\nunmerged files are kept in \S+\.workstreams.*\n.*retryMerge/);
  expect(await cli("group explain none", 1)).toContain("none");
});

test("group removes a running group only after it is cancelled", async () => {
  await workstreams(shop).open("idle", { streams: [{ id: "unserved" }] });
  expect(await cli("group remove idle --yes", 1)).toContain("cancel it first");
  await cli("group cancel idle");
  const done: unknown = JSON.parse(await cli("group remove idle --json"));
  expect(done).toMatchObject({ action: "group.remove", effect: "group idle is removed" });
  expect(await cli("group remove idle", 1)).toContain("there is no group idle");
});

test("group deletes unmerged files only with --yes", async () => {
  await using _ = await workstreams(shop).work({ paint: ({ id, writeFile }) => writeFile("wall.txt", id) });
  const streams = ["ann", "bob"].map((id) => ({ id, type: "paint" }));
  const group = await workstreams(shop).open("repaint", { target: await folderWith(), streams });
  await failureOf(group);
  const folder = (await group.status()).keptFiles?.folder ?? "";
  expect(await cli("group remove repaint", 1)).toContain(`would delete its unmerged files in ${folder}`);
  expect(existsSync(folder)).toBe(true);
  await cli("group remove repaint --yes");
  await expect.poll(() => existsSync(folder)).toBe(false);
});

test.each([
  ["task cancel --type scan", "add --all"],
  ["task cancel --all", "at least one"],
  ["task cancel --all --type= --state waiting", "--type must not be empty"],
  ["task cancel scan-1 --all", "not both"],
  ["task retry --all --limit 5", "--limit does not apply to retry"],
  ["task retry --all --force", "--force needs one ID"],
  ["run cancel --all --tag us --step wait", "--step needs one ID"],
  ["run cancel --all", "at least one of --status, --name, --tag, --waits-for"],
  ["run retry --all --status running", "status must be"],
  ["run signal us go {", "must be JSON"],
])("%s is rejected, and changes nothing", async (line, message) => {
  expect(await cli(line, 2)).toContain(message);
  expect([await stateOf("scan-1"), await statusOf("us")]).toEqual(["waiting", "running"]);
});
