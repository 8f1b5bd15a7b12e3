/** What a queue says of tasks that wait for a link, and the problems that the tools make of it. */
import { expect, test } from "vitest";
import type { TaskAnswer, TaskRequest } from "../../../machines/tasks/requests.js";
import { SITE_ONLY } from "../../../machines/tasks/limits/fitting.js";
import { linkTasks, startApp } from "../../../src/app.js";
import { tasksHealth } from "../../../src/coordination/client/job-health.js";
import { createNode, memoryLog } from "../../../src/index.js";
import { linkProblems } from "../../../src/operations/observe/problems/links.js";
import { nodeProblems } from "../../../src/operations/observe/problems/nodes.js";
import { hosting } from "../../../src/services.js";
import { SimulatedWorld } from "../../../src/testing/index.js";
import type { TreeRow } from "../../../src/inspection/view/tree-view.js";
import { TaskBoard } from "../../machines/tasks/kit.js";

const OSLO = { needs: { site: "node.oslo" } };
const WORKER = { type: "worker.register", types: ["t"], slots: 1, isPulling: false } as const;
const OWN = { link: "hq.oslo" };

function answerTo<Type extends TaskAnswer["type"]>(board: TaskBoard, request: TaskRequest, type: Type) {
  const answer = board.ask("", request);
  expect(answer).toMatchObject({ type });
  return answer as Extract<TaskAnswer, { type: Type }>;
}

/** Links the site `node.<lease>` to head office's queue. */
function link(board: TaskBoard, lease: string): void {
  const site = `node.${lease}`;
  board.ask(lease, { type: "link.open", types: ["t"] });
  board.ask(lease, { ...WORKER, worker: `${site}#link:t`, capabilities: { site, [SITE_ONLY]: true }, link: site });
}

function siteQueue(): TaskBoard {
  const board = new TaskBoard();
  board.ask("app", { type: "link.open", types: ["t"], ...OWN });
  board.ask("app", { ...WORKER, worker: "app#link:t", capabilities: {}, ...OWN });
  return board;
}

function row(path: string, state: TreeRow["link"]): TreeRow {
  const known = { path, link: state, state: state === "alive" ? "SYNCHRONIZED" : "DISCONNECTED" };
  return { ...known, reasons: [], unseen: "", problem: "", draining: false, held: false } as unknown as TreeRow;
}

function problemsOf(board: TaskBoard, rows: readonly TreeRow[] = []) {
  const problems = linkProblems(answerTo(board, { type: "task.health" }, "task.health").health.links ?? [], rows);
  return [...nodeProblems(rows, [], 0, problems), ...problems];
}

function textsOf(board: TaskBoard, rows: readonly TreeRow[] = []): readonly string[] {
  return problemsOf(board, rows).map(({ text }) => text);
}

function slowQueuesOf(board: TaskBoard) {
  const request = { type: "queue.list", offset: 0, limit: 10, includeLimited: true, oldestOfEachType: true } as const;
  return answerTo(board, request, "queue.listed").items;
}

test("a task for a link that is down has no obstacle, and is neither unrunnable nor slow", () => {
  const board = new TaskBoard();
  link(board, "oslo");
  board.leave("oslo");
  expect(board.create("one", { ...OSLO, ifUnrunnable: "refuse" })).toEqual({ type: "task.created" });
  expect(board.describe("one")).toMatchObject({
    obstacle: null,
    explanation: "it waits for the link of node.oslo, which is down: it is sent when the link is back",
  });
  expect(answerTo(board, { type: "task.stats" }, "task.counted").stats.unrunnable).toBe(0);
  expect(slowQueuesOf(board)).toEqual([]);
});

test.each([
  ["a site that never had a link", { needs: { site: "node.rome" } }],
  ["a type that the link does not take", { ...OSLO, type: "other" }],
  ["a capability that no link has", { needs: { ...OSLO.needs, gpu: true } }],
  ["no site", {}],
])("a task for %s stays unrunnable", (_, wish) => {
  const board = new TaskBoard();
  link(board, "oslo");
  board.leave("oslo");
  expect(board.create("refused", { ...wish, ifUnrunnable: "refuse" })).toBe("NO_HANDLER");
  board.create("one", wish);
  expect(board.describe("one").obstacle).not.toBeNull();
  expect(textsOf(board)).toEqual([]);
});

test("a copy in flight waits for its link, before and after the site's lease ends", () => {
  const board = new TaskBoard();
  link(board, "oslo");
  board.create("one", OSLO);
  expect(textsOf(board)).toEqual([]);
  for (const lose of [() => board.doubt("oslo"), () => board.leave("oslo")]) {
    lose();
    expect(board.describe("one").explanation).toMatch(/^it waits for the link of node.oslo, which is down: a copy/);
    expect(textsOf(board)).toEqual(["The link of node.oslo is down, and 1 task waits for it"]);
  }
});

test("many offline sites are one problem, and a child without a link keeps its own", () => {
  const board = new TaskBoard();
  const leases = Array.from({ length: 300 }, (_, index) => `s${index}`);
  for (const lease of leases) link(board, lease);
  for (const lease of leases) board.leave(lease);
  for (const id of ["one", "two"]) board.create(id, { needs: { site: "node.s77" } });
  const rows = [...leases, "printer"].map((lease) => row(`node.${lease}`, "dead"));
  expect(textsOf(board, rows)).toEqual([
    "Child node.printer: dead",
    "The links of 300 sites (node.s77, node.s0, node.s1, node.s2, node.s3, …) are down, and 2 tasks wait for them",
  ]);
});

test("a site leaves the list once the tree has forgotten it and nothing waits for it", () => {
  const board = new TaskBoard();
  link(board, "oslo");
  board.leave("oslo");
  expect(textsOf(board, [row("node.oslo", "dead")])).toEqual([
    "The link of node.oslo is down, and no task waits for it",
  ]);
  board.create("one", OSLO);
  expect(textsOf(board)).toHaveLength(1);
  board.ask("boss", { type: "task.cancel", id: "one", reason: "" });
  expect(textsOf(board)).toEqual([]);
});

test("a site lists its link while that is down, but not after a restart without it", () => {
  const board = siteQueue();
  expect(textsOf(board)).toEqual([]);
  board.ask("app", { type: "worker.unregister", worker: "app#link:t" });
  expect(textsOf(board)).toEqual(["The link of hq.oslo is down, and no task waits for it"]);
  board.leave("app");
  expect(textsOf(board)).toEqual([]);
});

test("a site shows why its link is rejected, until that is over", () => {
  const board = siteQueue();
  for (const id of ["one", "two"]) board.create(id);
  board.ask("app", { type: "link.report", problem: "there is no room", ...OWN });
  expect(problemsOf(board)).toMatchObject([
    { text: "The link of hq.oslo is rejected, and 2 tasks wait for it", remedy: expect.stringContaining("no room") },
  ]);
  expect(board.describe("two").explanation).toContain("there is no room");
  expect(slowQueuesOf(board)).toEqual([]);
  board.ask("app", { type: "link.report", problem: null, ...OWN });
  expect(textsOf(board)).toEqual([]);
  expect(slowQueuesOf(board)).toHaveLength(1);
});

test.each([{ up: ["sale"] }, { down: ["refund"] }])("a site with %j lists each outage", async (types) => {
  const world = new SimulatedWorld({ seed: 1 });
  world.process("hq", (here) => createNode({ path: "hq", ...here, ...hosting(memoryLog(here)) }));
  const node = world.process("s17", (here) => createNode({ path: "hq.s17", ...here, autonomous: true }));
  const starting = startApp({ name: "shop", storage: "memory", clock: world.clock, logger: "silent" });
  await world.run(5_000);
  const app = await starting;
  linkTasks(app, node, types);
  const later = async (): Promise<readonly string[]> => {
    await world.run(60_000);
    const reading = tasksHealth(app.node);
    await world.run(1_000);
    return linkProblems((await reading).links ?? [], []).map(({ text }) => text);
  };
  for (let outages = 0; outages < 2; outages += 1) {
    expect(await later()).toEqual([]);
    world.network.partition(["hq"], ["s17"]);
    expect(await later()).toEqual(["The link of hq.s17 is down, and no task waits for it"]);
    world.network.heal();
  }
  expect(await later()).toEqual([]);
});
