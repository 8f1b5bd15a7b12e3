/** A root of release 9c5d8c58 knows no end times and takes no start ahead of its turn. Actors must go on without both. */
import { expect, it, onTestFinished, vi } from "vitest";
import { createMachine, setup } from "xstate";
import { actorKind, actors, enqueueTask, fromTask } from "../../src/actors.js";
import { type createNode, type memoryLog, operation } from "../../src/index.js";
import { type hosting, task, tasks } from "../../src/services.js";
import { Cluster, range } from "../actors/cluster/kit.js";
import { loadPackedRelease } from "../simulation/packed-release.js";

interface Release {
  readonly actorKind: typeof actorKind;
  readonly actors: typeof actors;
  readonly createNode: typeof createNode;
  readonly hosting: typeof hosting;
  readonly memoryLog: typeof memoryLog;
  readonly tasks: typeof tasks;
}

async function startOldRoot(): Promise<Cluster> {
  const old = await loadPackedRelease<Release>("9c5d8c58");
  const cluster = new Cluster();
  cluster.world.kill("shop");
  cluster.world.process("shop", (here) =>
    old.createNode({
      path: "shop",
      ...here,
      ...old.hosting(old.memoryLog({ clock: here.clock }), { tasks: { tasksMax: 2 } }),
    }),
  );
  return cluster;
}

it("fires the timers of actors on time under a root of release 9c5d8c58 whose queue is full", async () => {
  const cluster = await startOldRoot();
  const charge = fromTask(task("charge", operation<void, void>()));
  const mail = fromTask(task("mail", operation<void, void>()));
  const machine = setup({ actors: { charge, mail } }).createMachine({
    initial: "charging",
    states: { charging: { invoke: [{ src: "charge" }, { src: "mail" }], after: { 5_000: "late" } }, late: {} },
  });
  const kind = actorKind("order", machine);
  const orders = actors(await cluster.host("a", [kind], {})).of(kind);
  for (const place of range(4)) await cluster.settle(orders.create(`o-${place}`));
  await cluster.world.run(5_500);
  expect((await cluster.settle(orders.count({ state: "late" }))).total).toBe(4);
});

it("lets a worker that has lost its lease go on without an error under a root of release 9c5d8c58", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const cluster = await startOldRoot();
  const worker = cluster.node("worker");
  await cluster.settle(worker.until("SYNCHRONIZED"));
  const queue = tasks(worker);
  const charge = vi.fn();
  await cluster.settle(queue.work({ charge }));
  await cluster.settle(queue.create({ type: "mail" }));
  cluster.world.host("worker").pause(60_000);
  await cluster.world.run(70_000);
  await cluster.settle(queue.create({ type: "charge" }));
  await cluster.world.run(1_000);
  expect(warn.mock.calls.map(([warning]) => String(warning))).toEqual([]);
  expect(charge).toHaveBeenCalledOnce();
});

it("keeps own slots and fills in a handler's fields under a root of release 9c5d8c58, which cannot count a type", async () => {
  const cluster = await startOldRoot();
  const node = cluster.node("worker");
  await cluster.settle(node.until("SYNCHRONIZED"));
  const queue = tasks(node);
  const film = task("film", operation<void, void>(), { retry: { maxAttempts: 7 } });
  const seen: number[][] = [];
  const run = film.handler(
    ({ attemptsMax, createdAtMs }) => new Promise<void>(() => seen.push([attemptsMax, createdAtMs])),
    { slots: 1 },
  );
  await cluster.settle(queue.work({ mail: () => {}, ...run }, { slots: 5 }));
  for (const id of ["first", "second"]) await cluster.settle(queue.create(film, undefined, { id }));
  await cluster.world.run(1_000);
  expect(seen).toEqual([[7, (await cluster.settle(queue.explain("first"))).createdMs]]);
  await expect(cluster.settle(queue.stats({ type: film }))).rejects.toMatchObject({ reason: "ROOT_TOO_OLD" });
});

it("sends a worker of release 9c5d8c58 only assignments that it can read", async () => {
  const old = await loadPackedRelease<Release>("9c5d8c58");
  const cluster = new Cluster();
  const node = cluster.world.process("b", (here) => old.createNode({ path: "shop.b", ...here }));
  await cluster.settle(node.until("SYNCHRONIZED"));
  await cluster.settle(old.tasks(node).work({ echo: ({ input }) => input }));
  const { result } = await cluster.settle(old.tasks(node).create({ type: "echo", input: "hello" }));
  expect(await cluster.settle(result)).toBe("hello");
});

it("keeps enqueued tasks through a root and a host of release 9c5d8c58, and creates them once afterwards", async () => {
  const old = await loadPackedRelease<Release>("9c5d8c58");
  const cluster = await startOldRoot();
  const entry = enqueueTask(task("mail", operation<string, void>()), "ann");
  const kind = actorKind("order", createMachine({ entry }));
  const orders = actors(await cluster.host("a", [kind])).of(kind);
  await cluster.settle(orders.create("o"));
  await cluster.world.run(1_000);
  const { undelivered } = await cluster.settle(orders.explain("o"));
  expect(undelivered).toMatchObject([{ count: 1, reason: expect.stringContaining("the root runs an older release") }]);
  await cluster.settle(cluster.world.node("a").stop());

  const oldHost = cluster.world.process("b", (here) => old.createNode({ path: "shop.b", ...here }));
  await cluster.settle(oldHost.until("SYNCHRONIZED"));
  const oldKind = old.actorKind("order", createMachine({}), { deliveryTimeoutMs: 1_000 });
  await cluster.settle(old.actors(oldHost).host([oldKind], { state: cluster.state }));
  const oldOrders = old.actors(oldHost).of(oldKind);
  await cluster.world.run(60_000);
  expect((await cluster.settle(oldOrders.explain("o"))).undelivered).toMatchObject([{ count: 1 }]);
  await cluster.settle(oldOrders.delete("o"));
  expect(await cluster.settle(oldOrders.deadLetters())).toEqual([]);
  await cluster.settle(oldHost.stop());

  const upgraded = new Cluster({ seed: 2, state: () => cluster.state });
  const host = await upgraded.host("c", [kind]);
  await upgraded.world.run(10_000);
  expect(await upgraded.settle(tasks(host).list())).toMatchObject([{ type: "mail", state: "waiting" }]);
});
