/** A root of release 9c5d8c58 knows no end times and takes no start ahead of its turn. Actors must go on without both. */
import { expect, it, onTestFinished, vi } from "vitest";
import { setup } from "xstate";
import { actorKind, actors, fromTask } from "../../src/actors.js";
import { type createNode, type memoryLog, operation } from "../../src/index.js";
import { type hosting, task, tasks } from "../../src/services.js";
import { Cluster, range } from "../actors/cluster/kit.js";
import { loadPackedRelease } from "../simulation/packed-release.js";

interface Release {
  readonly createNode: typeof createNode;
  readonly hosting: typeof hosting;
  readonly memoryLog: typeof memoryLog;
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
