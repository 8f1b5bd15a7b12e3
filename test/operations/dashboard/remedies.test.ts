/** An operator follows the overview's links in a real browser, and settles each problem on the page that opens. */
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { createMachine } from "xstate";
import { z } from "zod";
import { actorKind, type App, liveKind, operation, startApp, workflow } from "../../../src/app.js";
import { dashboard } from "../../../src/dashboard.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { sequential } from "../../../src/workflows.js";
import { workstreams } from "../../../src/workstreams/workstreams.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { failureOf, folderWith } from "../../workstreams/kit.js";
import { Stage } from "./stage.js";

const ONCE = { retry: { maxAttempts: 1 } };
const stage = Stage.withoutShop();
const review = workflow("review", operation<void, void>())
  .signal("approve", "approved", z.object({ by: z.string() }))
  .build();
const order = workflow("order", operation<void, void>()).step("child", review).build();
const plain = actorKind("plain", createMachine({}));
const audited = actorKind("audited", createMachine({}), { history: {} });
const parcel = actorKind("parcel", createMachine({ context: ({ input }) => input as { zip: string } }), {
  index: ({ context }) => ({ zip: context.zip }),
});
let app: App;

function fail(): never {
  throw new Error("bad frame");
}

beforeEach(async () => {
  app = await startApp({
    name: "shop",
    storage: "memory",
    logger: "silent",
    shutdownTimeoutMs: 1_000,
    actors: [plain, audited, parcel],
    tasks: { fax: fail },
    schedules: { report: { cron: "0 6 1 1 *", task: { type: "fax" } } },
    workflows: { definitions: [order], executors: { fail, pay: () => {}, hang: () => new Promise(() => {}) } },
  });
});

afterEach(() => app.stop());

/** Opens a new dashboard, which has kept no answer from before the problem. */
async function show({ payloads = false } = {}): Promise<void> {
  const server = await dashboard(app.node, { allowActions: true, payloads, timeoutMs: PATIENCE_MS }).listen();
  onTestFinished(() => server.close());
  stage.url = server.url.replace(/#.*/, "");
  await stage.page.goto(server.url);
}

async function follow(problem: string | RegExp): Promise<void> {
  await show();
  await stage.press(stage.page.getByRole("link", { name: problem }));
}

async function begin(button: string): Promise<void> {
  await stage.press(stage.page.locator("main").getByRole("button", { name: button, exact: true }));
}

async function expectNoProblem(): Promise<void> {
  await stage.open("");
  await stage.sees("Nothing needs attention");
}

test("a failed step that holds up its run's undo is settled", async () => {
  const pay = { id: "pay", undo: { type: "pay" } };
  const id = await app.workflows.start([...sequential(pay, { id: "fail", ...ONCE }), { id: "wait", signal: "go" }]);
  await expect.poll(async () => (await app.workflows.get(id)).failed).toEqual(["fail"]);
  await follow("1 held-up undo");
  await begin("Settle");
  expect(await stage.page.locator("dialog option").allInnerTexts()).toEqual(["skipped", "failed"]);
  await stage.look("settle-step");
  expect(await stage.confirm()).toContain(`step wait of run ${id} is settled as skipped`);
  await expect.poll(async () => (await app.workflows.get(id)).status).toBe("failed");
  await expectNoProblem();
});

test("a run that can never succeed is deleted, and so is one whose undo is uncertain", async () => {
  await expect(app.workflows.run([{ id: "fail", ...ONCE }])).rejects.toThrow("bad frame");
  await follow("1 failed workflow run");
  await begin("Delete");
  expect(await stage.confirm()).toContain("is deleted");
  await expect(app.workflows.run([{ id: "hang", timeoutMs: 1, undo: { type: "pay" }, ...ONCE }])).rejects.toThrow(
    "hang",
  );
  await follow("1 uncertain undo");
  await stage.sees("Undo uncertain");
  await stage.look("uncertain-undo");
  await begin("Delete");
  expect(await stage.confirm()).toContain("is deleted");
  await expectNoProblem();
});

test("a task, a run and an actor that are deleted while their pages are open show as gone", async () => {
  await app.tasks.create({ id: "fax-1", type: "fax", ...ONCE });
  await expect.poll(async () => (await app.tasks.explain("fax-1")).state).toBe("dead");
  const run = await app.workflows.start([{ id: "fail", ...ONCE }]);
  await expect.poll(async () => (await app.workflows.get(run)).status).toBe("failed");
  await app.actors.of("plain").create("p");
  await show();
  for (const page of ["task/fax-1", `run/${run}`]) {
    await stage.open(page);
    await begin("Delete");
    await stage.confirm();
    await stage.sees(/there is no/);
    expect(await stage.page.locator("main").innerText()).not.toMatch(/Stale|Dead|Retry|Delete/);
    await stage.look(`gone-${page.split("/")[0]}`);
  }
  await stage.open("actor/p?kind=plain");
  await stage.sees(/Revision/i);
  await app.actors.of("plain").delete("p");
  await stage.sees(/^(?!.*(Stale|Revision)).*(no such|there is no|not exist)/is);
});

test("a parent shows its child's wait, and the child rejects a signal that breaks its schema", async () => {
  const id = await app.workflows.start("order");
  await show();
  await stage.open(`run/${id}`);
  const wait = /step child waits for its child: .*step approve waits for the signal approved/;
  await stage.sees(wait);
  expect((await new Observer(app.node).read("explain", { kind: "run", id })).lines[0]).toMatch(wait);
  await stage.look("child-wait");
  await stage.press(stage.page.getByRole("link", { name: /^Open run / }));
  for (const [value, answer] of [
    ['{"by":42}', "by: Invalid input"],
    ['{"by":"ada"}', "was sent"],
  ] as const) {
    await begin("Send signal");
    await stage.page.locator("dialog textarea").fill(value);
    expect(await stage.confirm()).toContain(answer);
  }
  await app.workflows.result(id);
});

test("a task that can never succeed is deleted", async () => {
  await app.tasks.create({ id: "fax-1", type: "fax", ...ONCE });
  await follow("1 dead task");
  await stage.sees("fax-1");
  await stage.look("dead-task");
  await begin("Delete");
  expect(await stage.confirm()).toContain("task fax-1 is deleted");
  await expectNoProblem();
});

test("a crashed group is removed, and a failed merge is retried", async () => {
  const [service, target] = [workstreams(app.node), await folderWith()];
  await using _ = await service.work({ fail, draw: ({ id, writeFile }) => writeFile("logo.svg", id) });
  await failureOf(await service.open("sketch", { streams: [{ id: "fail" }], retryDelayMs: 0 }));
  await show();
  await stage.sees("sketch cannot go on: fix the cause, remove the group");
  await follow("1 failed workstream group");
  await begin("Remove");
  expect(await stage.page.getByRole("button", { name: "Retry merge" }).count()).toBe(0);
  expect(await stage.confirm()).toContain("group sketch is removed");

  const group = await service.open("rebrand", { target, streams: ["ann", "bob"].map((id) => ({ id, type: "draw" })) });
  await failureOf(group);
  await follow("1 failed workstream group");
  await stage.sees("rebrand");
  await stage.look("failed-merge");
  await begin("Retry merge");
  await stage.page.locator("dialog [name=lastWins]").check();
  expect(await stage.confirm()).toContain("group rebrand merges again");
  await group.converge();
  await expectNoProblem();
});

test("a resumed schedule's next tick is in local time", async () => {
  await app.schedules.pause("report");
  await follow("1 paused schedule");
  await begin("Resume");
  expect(await stage.confirm()).toMatch(/its next tick is at \w{3} \d\d (\d{4} )?\d\d:\d\d:00/);
});

test("an index search finds digits that are stored as text", async () => {
  await show({ payloads: true });
  await app.actors.of(parcel).create("near", { zip: "20017" });
  await app.actors.of(parcel).create("distant", { zip: "90210" });
  await stage.open("actors/parcel?index=zip%3D20017");
  await stage.sees("near");
  expect(await stage.page.locator("main").innerText()).not.toContain("distant");
});

test("only a kind with a history offers it", async () => {
  await show();
  for (const [kind, links] of [
    [audited, 1],
    [plain, 0],
  ] as const) {
    await app.actors.of(kind.name).create("one");
    await stage.open(`actor/one?kind=${kind.name}`);
    await stage.sees(new RegExp(`^${kind.name} one\\s+Active`));
    expect(await stage.page.getByRole("link", { name: "History" }).count()).toBe(links);
  }
});

test("a live actor that is given up is a problem and an incident, which link to its crash", async () => {
  const socket = liveKind("socket", createMachine({ on: { frame: { actions: fail } } }));
  const actor = await app.live.of(socket).start("conn 4711", undefined);
  await expect(actor.send({ type: "frame" })).rejects.toThrow("bad frame");
  await show();
  await stage.sees("is given up");
  await stage.look("given-up");
  await follow(/The live actor socket "conn 4711" has crashed and is given up: bad frame/);
  await stage.sees(/^socket conn 4711[^]*bad frame/);
  await stage.open("incidents");
  await stage.press(stage.page.getByRole("link", { name: "Open the last crash" }));
  await stage.sees(/^socket conn 4711[^]*bad frame/);
});
