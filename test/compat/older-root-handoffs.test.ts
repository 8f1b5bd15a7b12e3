/** A root of release 9c5d8c58 knows no end times and takes no start ahead of its turn. Actors must go on without both. */
import { expect, it } from "vitest";
import { setup } from "xstate";
import { actorKind, actors, fromTask } from "../../src/actors.js";
import { type createNode, type memoryLog, operation } from "../../src/index.js";
import { type hosting, task } from "../../src/services.js";
import { Cluster, range } from "../actors/cluster/kit.js";
import { loadPackedRelease } from "../simulation/packed-release.js";

interface Release {
  readonly createNode: typeof createNode;
  readonly hosting: typeof hosting;
  readonly memoryLog: typeof memoryLog;
}

it("fires the timers of actors on time under a root of release 9c5d8c58 whose queue is full", async () => {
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
