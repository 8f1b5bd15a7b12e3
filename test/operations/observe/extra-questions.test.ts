/** What a reading asks for an alias or a crash report must not make it late. */
import { expect, test } from "vitest";
import { assign, createMachine } from "xstate";
import { actorKind, actors } from "../../../src/actors.js";
import { machineAt } from "../../../src/index.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { Cluster } from "../../actors/cluster/kit.js";

test("a prefix without machines gives an empty list while another node is stalled", async () => {
  const cluster = new Cluster({ isHosting: false });
  cluster.node("till", { machine: createMachine({}) } as never);
  await cluster.world.run(5_000);
  cluster.world.host("till").pause(5_000);
  const list = new Observer(cluster.root, { timeoutMs: 1_500 }).read("machines", { prefix: "shop.jobs" });
  expect(await cluster.settle(list)).toMatchObject({ items: [] });
});

test("a machine is read without its crash report if there is time for only one round trip", async () => {
  const cluster = new Cluster({ isHosting: false });
  const machine = createMachine({ on: { jam: { actions: () => JSON.parse("") } } });
  cluster.node("hall", { logger: "silent", revealPayloads: true, children: [{ id: "till", machine } as never] });
  await cluster.world.run(5_000);
  await expect(cluster.settle(machineAt(cluster.root, "shop.hall.till").send({ type: "jam" }))).rejects.toThrow("JSON");
  await cluster.world.run(5_000);
  cluster.world.network.setFaults({ minDelayMs: 100, maxDelayMs: 100 });
  const read = (timeoutMs: number) =>
    cluster.settle(
      new Observer(cluster.root, { timeoutMs }).read("machine", { path: "shop.hall.till", withCrash: true }),
    );
  const [hurried, patient] = [await read(300), await read(5_000)];
  expect([hurried.status, "crash" in hurried, "crash" in patient]).toEqual(["active", false, true]);
});

test("the step that has paused an actor is computed again only on request, once for the report and once for its proof", async () => {
  let steps = 0;
  const price = (): never => {
    steps++;
    throw new Error("no price");
  };
  const machine = createMachine({ after: { 1_000: { actions: assign(price) } } });
  const kind = actorKind("order", machine, { retry: { maxAttempts: 1 } });
  const cluster = new Cluster({ root: { logger: "silent", revealPayloads: true } });
  await cluster.settle(actors(cluster.root).host([kind], { state: cluster.state }));
  await cluster.settle(actors(cluster.root).of(kind).create("o1"));
  await cluster.world.run(5_000);
  const stepsAfter = async (withCrash: boolean): Promise<number> => {
    await cluster.settle(new Observer(cluster.root).read("actor", { kind: "order", id: "o1", withCrash }));
    return steps;
  };
  expect([await stepsAfter(false), await stepsAfter(true), await stepsAfter(true)]).toEqual([1, 3, 3]);
});
