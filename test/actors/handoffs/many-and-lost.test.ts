/** Tasks of many actors at once, and a root whose log loses them. */
import { afterEach, expect, it, vi } from "vitest";
import { assign, setup } from "xstate";
import { actorKind, actors, fromTask } from "../../../src/actors.js";
import { ShardMessageOutbox } from "../../../src/actors/shard/messages/outbox.js";
import { operation } from "../../../src/index.js";
import { task, tasks } from "../../../src/services.js";
import { RemoteBoard } from "../../../src/tasks/client/task-board.js";
import { heldTasksOf } from "../../../src/tasks/tasks.js";
import { Cluster, range } from "../cluster/kit.js";

const render = task("render", operation<string, string>());
const limited = fromTask(render, (tenant) => ({ fairKey: tenant, limits: [{ key: "printer", max: 1 }] }));

async function startPress(logic = fromTask(render)) {
  const machine = setup({
    types: { context: {} as { text: string }, input: "" },
    actors: { render: logic },
  }).createMachine({
    context: ({ input }) => ({ text: input }),
    initial: "rendering",
    states: {
      rendering: {
        invoke: {
          src: "render",
          input: ({ context }) => context.text,
          onDone: { target: "ready", actions: assign({ text: ({ event }) => event.output }) },
        },
      },
      ready: {},
    },
  });
  const kind = actorKind("report", machine);
  const cluster = new Cluster();
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const node = cluster.node("a", { logger });
  await cluster.settle(node.until("SYNCHRONIZED"));
  await cluster.settle(actors(node).host([kind], { state: cluster.state }));
  const reports = actors(node).of(kind);
  return {
    cluster,
    node,
    reports,
    losses: () => logger.error.mock.calls.filter(([fields]) => fields.event === "actor.handoffsLost").length,
    async create(this: void, texts: readonly string[]): Promise<void> {
      await cluster.settle(Promise.all(texts.map((text, place) => reports.create(`r-${place}`, text))));
      await cluster.world.run(2_000);
    },
    work: (perform: (text: string) => string) =>
      cluster.settle(tasks(node).work(render.handler(({ input }) => perform(input)))),
    resultOf: async (place: number) => (await cluster.settle(reports.until(`r-${place}`, "ready"))).context.text,
  };
}

afterEach(() => void vi.restoreAllMocks());

it("reads the results of several shards together, also if they exceed one answer", async () => {
  const { cluster, node, create, resultOf } = await startPress();
  await create(range(24).map(String));
  const ask = vi.spyOn(RemoteBoard.prototype, "ask");
  const handler = render.handler(({ input }) => input.padEnd(50_000));
  await cluster.settle(tasks(node).work(handler, { slots: 24 }));
  for (const place of range(24)) expect(await resultOf(place)).toBe(String(place).padEnd(50_000));
  expect(ask.mock.calls.some(([request]) => request.type === "batch" && request.requests.length > 1)).toBe(true);
});

it("lets the fair keys of actors' tasks take turns at a limit", async () => {
  const { create, work, resultOf } = await startPress(limited);
  await create(["a", "a", "a", "a", "a", "b"]);
  const order: string[] = [];
  await work((tenant) => (order.push(tenant), tenant));
  for (const place of range(6)) await resultOf(place);
  expect(order).toHaveLength(6);
  expect(order.slice(0, 3)).toContain("b");
});

it("cancels the tasks of the actors that deleteMany deletes", async () => {
  const { cluster, node, reports, create } = await startPress();
  await create(["a", "b", "c"]);
  await cluster.settle(reports.deleteMany({ state: "rendering" }));
  await cluster.world.run(2_000);
  expect(await cluster.settle(tasks(node).list({ state: "cancelled" }))).toHaveLength(3);
});

it("reports once that the root's log has lost a task, and serves other actors", async () => {
  const { cluster, reports, create, work, resultOf, losses } = await startPress();
  await create(["a"]);
  cluster.world.restart("shop");
  await cluster.world.run(60_000);
  await work((text) => text);
  await cluster.settle(reports.create("r-1", "b"));
  expect([await resultOf(1), losses()]).toEqual(["b", 1]);
});

it("starts a lost task again if the stored outbox still has its start", async () => {
  // As after a failover in which both storages lose their last commits.
  vi.spyOn(ShardMessageOutbox.prototype, "trims").mockReturnValue([]);
  const { cluster, create, work, resultOf } = await startPress();
  await create(["a"]);
  cluster.world.restart("shop");
  await work((text) => text.toUpperCase());
  expect(await resultOf(0)).toBe("A");
});

it("rejects a request of a later release as too new while it has tasks", async () => {
  const { cluster, node, create } = await startPress();
  await create(["a"]);
  const ask = vi.spyOn(RemoteBoard.prototype, "ask");
  await cluster.settle(tasks(node).stats());
  const board = ask.mock.contexts[0] as RemoteBoard;
  const asked = cluster.settle(board.ask({ type: "handoff.later" } as never));
  await expect(asked).rejects.toMatchObject({ reason: "ROOT_TOO_OLD" });
});

it("takes no start or end that follows a lost one", async () => {
  const { cluster, node } = await startPress();
  const [held, { signal }] = [heldTasksOf(node), new AbortController()];
  const sender = { source: "report/0/x", confirmed: 5 };
  const wish = { id: "t", type: "render", actor: { kind: "report", id: "r" } };
  expect(await cluster.settle(held.start(sender, [{ sequence: 6, task: wish }], signal))).toBe(0);
  expect(await cluster.settle(held.end(sender, [{ sequence: 7, task: "t", isCancel: true }], signal))).toBe(0);
});
