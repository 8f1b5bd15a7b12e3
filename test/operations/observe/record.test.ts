/** The record of an action says what is known of it, where one looks for it. */
import { expect, test } from "vitest";
import { type Log, memoryLog, nodeOperations } from "../../../src/index.js";
import type { ActionName } from "../../../src/operations/observe/model.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { hosting, tasks, workstreams } from "../../../src/services.js";
import { workflows } from "../../../src/workflows.js";
import { World } from "../../tree/node/kit.js";
import { operatedTree } from "../../inspection/operated-tree.js";

const ADA = { who: "ada" };

test("a command that outlasted its timeout was recorded as failed", async () => {
  const { world, web, lines, incidents } = await operatedTree();
  await world.failure(new Observer(web).act("node.command", { path: "shop.b", name: "forever" }, ADA));
  await world.run(1_000);
  expect((await incidents()).filter(({ by }) => by === "ada")).toMatchObject([
    { text: expect.stringMatching(/^node.command shop.b forever may have taken effect: /) as string },
  ]);
  expect(lines.filter(({ event }) => event === "operator.acted")).toMatchObject([{ done: null }]);
});

test("a slow restart was recorded as done, and then as failed", async () => {
  const { world, shop, web, workers, incidents } = await operatedTree();
  void shop.tryCommand("a.x", "forever", null, { timeoutMs: 600_000 });
  await world.failure(new Observer(web, { timeoutMs: 1_000 }).act("node.restart", { path: "shop.a.x" }, ADA));
  await world.until(() => workers.length === 2, "the restart", 60_000);
  expect((await incidents("shop.a.x")).filter(({ by }) => by === "ada").map(({ text }) => text)).toEqual([
    "restart shop.a.x: its supervisor restarts it",
    expect.stringMatching(/^node.restart shop.a.x may have taken effect: /),
    "restarts: asked for by ada",
  ]);
});

test("commands and refused actions were filed under the root, not under their node", async () => {
  const { world, web, incidents } = await operatedTree({ x: { authorize: ({ name }) => name !== "ft.node.drain" } });
  const observer = new Observer(web);
  await world.settle(observer.act("node.command", { path: "shop.a.x", name: "count" }, ADA));
  await world.failure(observer.act("node.drain", { path: "shop.a.x" }, ADA));
  expect(await incidents("shop.a.x")).toMatchObject([ADA, ADA].map(() => ({ by: "ada", path: "shop.a.x" })));
  const { lines } = await world.settle(observer.read("explain", { kind: "node", id: "shop.a.x" }));
  expect(lines.join()).toContain("ada: node.command shop.a.x count");
});

test("a node files what is outside its subtree under itself", async () => {
  const { world, web, incidents } = await operatedTree();
  const told = { action: "test", target: "", by: "ada", done: true, text: "" };
  await world.settle(web.call("shop.a", nodeOperations.record, { ...told, path: "shop.b" }));
  expect((await incidents()).at(-1)).toMatchObject({ by: "ada", path: "shop.a" });
  await expect(world.settle(web.call("shop.a", nodeOperations.record, { ...told, path: "a b" }))).rejects.toThrow(
    "path",
  );
});

/** A log that keeps back what is appended, from the first record on that has a certain text. */
function stallingLog(inner: Log) {
  const kept: (() => void)[] = [];
  let from: string | null = null;
  const open: Log["open"] = (name, reader) => {
    const opened = inner.open(name, reader);
    const append = opened.append.bind(opened);
    opened.append = (record) => {
      if (kept.length > 0 || (from !== null && Buffer.from(record).includes(from))) kept.push(() => append(record));
      else append(record);
    };
    return opened;
  };
  const resume = (): void => {
    from = null;
    for (const append of kept.splice(0)) append();
  };
  const { silenceMs, leaseMs, recordBytesMax } = inner;
  return { silenceMs, leaseMs, recordBytesMax, open, resume, stall: (text = "") => void (from = text) };
}

/** It has a task, a group and a run named `x`. */
async function stallingTree() {
  const world = new World();
  const log = stallingLog(memoryLog({ clock: world.clock }));
  const shop = world.node({ path: "shop", ...hosting(log) });
  await world.settle(shop.start());
  const web = world.client();
  await world.settle(tasks(web).create({ id: "x", type: "paint" }));
  await world.settle(workstreams(web).open("x", { streams: [{ id: "unit" }] }));
  await world.settle(workflows(web, { runsMax: 0 }).start([{ id: "wait", signal: "go" }], { id: "x" }));
  const observer = new Observer(web, { timeoutMs: 1_000 });
  return {
    world,
    web,
    observer,
    stall: log.stall,
    resume: async () => {
      log.resume();
      await world.run(5_000);
    },
    recorded: async () => {
      await world.run(100);
      const incidents = await world.settle(observer.read("incidents", {}));
      return incidents.filter(({ by }) => by === "ada").map(({ text }) => text);
    },
  };
}

test.for(["task.cancel", "task.retry", "group.cancel", "run.cancel", "run.hold", "run.release", "run.retry"] as const)(
  "%s during an outage of the log fired at its end, and was not recorded until then",
  async (name: ActionName) => {
    const { world, web, observer, stall, resume, recorded } = await stallingTree();
    stall();
    await expect(world.settle(observer.act(name, { id: "x" }, ADA))).rejects.toThrow("which is dropped");
    const told = [expect.stringContaining(`${name} x did not succeed`)];
    expect(await recorded()).toEqual(told);
    await resume();
    expect(await recorded()).toEqual(told);
    const stands = [tasks(web).explain("x"), observer.read("group", { id: "x" }), observer.read("run", { id: "x" })];
    expect(await world.settle(Promise.all(stands))).toMatchObject([
      { state: "waiting" },
      { state: "running" },
      { status: "running" },
    ]);
  },
);

test("an action that the log does not confirm is recorded at once as undecided, and later with its effect", async () => {
  const { world, observer, stall, resume, recorded } = await stallingTree();
  stall("cancelled it");
  await expect(world.settle(observer.act("task.cancel", { id: "x" }, ADA))).rejects.toThrow("may still take effect");
  const undecided: unknown = expect.stringContaining("task.cancel x may have taken effect");
  expect(await recorded()).toEqual([undecided]);
  await resume();
  expect(await recorded()).toEqual([undecided, "task.cancel x: task x is cancelled"]);
});

test("an operator who follows an action learns that it is overdue, and then its effect", async () => {
  const { world, observer, stall, resume, recorded } = await stallingTree();
  stall("cancelled it");
  let isOverdue = false;
  const acting = observer.act("task.cancel", { id: "x" }, { ...ADA, onOverdue: () => (isOverdue = true) });
  await world.until(() => isOverdue, "the timeout", 2_000);
  const undecided = "task.cancel x may have taken effect: it is still running";
  expect(await recorded()).toEqual([undecided]);
  await resume();
  expect(await world.settle(acting)).toEqual({ effect: "task x is cancelled" });
  expect(await recorded()).toEqual([undecided, "task.cancel x: task x is cancelled"]);
});

test("the keys of an input that cannot travel were quoted in the record", async () => {
  const { world, web, incidents } = await operatedTree();
  const input: unknown = JSON.parse('{ "hunter2": { "__proto__": 1 } }');
  await world.failure(new Observer(web).act("node.command", { path: "shop.b", name: "count", input }, ADA));
  await world.run(1_000);
  expect((await incidents()).filter(({ by }) => by === "ada").map(({ text }) => text)).toEqual([
    "node.command shop.b count did not succeed: UNSUPPORTED_PAYLOAD",
  ]);
});
