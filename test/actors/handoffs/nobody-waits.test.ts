/** An actor never waits for a task or run that cannot end. */
import { describe, expect, it } from "vitest";
import { setup, spawnChild } from "xstate";
import { actorKind, actors, fromTask } from "../../../src/actors.js";
import { operation } from "../../../src/index.js";
import { task } from "../../../src/services.js";
import { Cluster, range } from "../cluster/kit.js";
import { SERVICES, startShop } from "./shop.js";

type Shop = Awaited<ReturnType<typeof startShop>>;

async function handoffIdOf({ cluster, orders }: Shop): Promise<string> {
  return (await cluster.settle(orders.explain("o"))).invocations[0]?.handoff?.id ?? "";
}

async function statusOf({ cluster, orders }: Shop): Promise<string | undefined> {
  return (await cluster.settle(orders.get("o")))?.status;
}

describe.for(SERVICES)("an actor that waits for a %s", (src) => {
  async function startWaiting(options?: Parameters<typeof startShop>[0]): Promise<Shop> {
    const shop = await startShop(options);
    await shop.send({ type: "bare", src, ms: 5_000 });
    await shop.world.run(3_000);
    return shop;
  }

  it("gets the result that it had applied after its backup, and the work does not run again", async () => {
    const shop = await startWaiting();
    const restore = shop.backUp();
    expect(await shop.seen()).toEqual(["done"]);
    await shop.stopHost();
    await restore();
    await shop.startHost();
    expect([await shop.seen(10_000), shop.state.started.length]).toEqual([["done"], 1]);
    expect(shop.warnings("actor.handoffsRestarted")).toBe(1);
  });

  it("is paused if it had cancelled the work after its backup, and resume runs the work", async () => {
    const shop = await startWaiting();
    const restore = shop.backUp();
    await shop.send({ type: "paid" });
    await shop.world.run(5_000);
    await shop.stopHost();
    await restore();
    await shop.startHost();
    await shop.world.run(10_000);
    expect(await statusOf(shop)).toBe("paused");
    await shop.cluster.settle(shop.orders.resume("o"));
    expect(await shop.seen(15_000)).toEqual(["done"]);
  });

  it("starts the work again under its id if the root's log does not have it", async () => {
    const shop = await startWaiting();
    const id = await handoffIdOf(shop);
    await shop.stopHost();
    shop.world.restart("shop");
    await shop.world.run(20_000);
    await shop.startHost();
    expect(await shop.seen(30_000)).toEqual(["done"]);
    const work = await shop.cluster.settle<unknown>(src === "task" ? shop.queue.get(id) : shop.flows.get(id));
    expect(work).toMatchObject(src === "task" ? { state: "completed" } : { status: "completed" });
  });

  it("starts nothing again when it only moves", async () => {
    const shop = await startWaiting();
    await shop.stopHost();
    await shop.startHost();
    expect([await shop.seen(10_000), shop.state.started.length]).toEqual([["done"], 1]);
    expect(shop.warnings("actor.handoffsRestarted")).toBe(0);
  });

  it("is paused by each cancel of an operator, and gets the work again when it is resumed", async () => {
    const shop = await startWaiting();
    for (const _ of range(2)) {
      const id = await handoffIdOf(shop);
      await shop.cluster.settle<unknown>(
        src === "task" ? shop.queue.cancel(id) : shop.flows.cancel(id, { mode: "immediate" }),
      );
      await shop.world.run(10_000);
      const sent = shop.cluster.settle(shop.orders.send("o", { type: "task" }));
      await expect(sent).rejects.toThrow(`${id} if it has failed, then call resume`);
      await shop.cluster.settle(shop.orders.resume("o"));
      await shop.world.run(3_000);
    }
    expect([await shop.seen(10_000), shop.state.started.length]).toEqual([["done"], 3]);
  });
});

it("runs a cancelled task only once more if the operator both retries it and resumes its actor", async () => {
  const shop = await startShop();
  await shop.send({ type: "bare", src: "task", ms: 5_000 });
  await shop.world.run(1_000);
  const id = await handoffIdOf(shop);
  await shop.cluster.settle(shop.queue.cancel(id));
  await shop.world.run(1_000);
  await shop.cluster.settle(shop.queue.redrive(id));
  await shop.cluster.settle(shop.orders.resume("o"));
  expect([await shop.seen(10_000), shop.state.started]).toEqual([["done"], [id, id]]);
});

it("starts a task again that the root loses while a later owner waits for it", async () => {
  const shop = await startShop();
  await shop.send({ type: "bare", src: "task", ms: 20_000 });
  await shop.world.run(3_000);
  await shop.stopHost();
  await shop.startHost();
  await shop.world.run(3_000);
  shop.world.restart("shop");
  expect(await shop.seen(60_000)).toEqual(["done"]);
});

it("creates a task that the root has rejected when its actor is resumed", async () => {
  const shop = await startShop();
  await shop.send({ type: "bare", src: "picky", ms: 1 });
  await shop.world.run(1_000);
  expect(await statusOf(shop)).toBe("paused");
  await shop.cluster.settle(shop.queue.work({ charge: () => {} }, { capabilities: { gpu: true } }));
  await shop.cluster.settle(shop.orders.resume("o"));
  expect(await shop.seen()).toEqual(["done"]);
});

it("starts tasks behind a type that has filled the queue, and each task only once", async () => {
  const shop = await startShop({ tasks: { tasksMax: 10, reserveMax: 4 } });
  for (const place of range(30)) await shop.send({ type: "bare", src: "mail", ms: 1 }, `reader-${place}`);
  for (const place of range(8)) await shop.send({ type: "bare", src: "task", ms: 500 }, `buyer-${place}`);
  await shop.world.run(20_000);
  const waiting = async (state: string) => (await shop.cluster.settle(shop.orders.count({ state }))).total;
  expect([await waiting("bare-mail"), await waiting("bare-task")]).toEqual([30, 0]);
  await shop.stopHost();
  await shop.startHost();
  await shop.cluster.settle(shop.queue.work({ newsletter: () => {} }));
  await shop.world.run(30_000);
  expect([await waiting("idle"), shop.state.started.length]).toEqual([38, 8]);
  expect((await shop.cluster.settle(shop.queue.list({ type: "charge" }))).length).toBe(8);
});

it("warns that a task which a final state spawns never starts", async () => {
  const machine = setup({ actors: { email: fromTask(task("email", operation<void, void>())) } }).createMachine({
    initial: "active",
    states: { active: { on: { cancel: "cancelled" } }, cancelled: { type: "final", entry: spawnChild("email") } },
  });
  const kind = actorKind("subscription", machine);
  const cluster = new Cluster();
  const subscriptions = actors(await cluster.host("a", [kind])).of(kind);
  const warning = new Promise<Error>((resolve) => process.once("warning", resolve));
  await cluster.settle(subscriptions.create("s"));
  await cluster.settle(subscriptions.send("s", { type: "cancel" }));
  expect((await warning).message).toMatch(
    /the task email of subscription never starts.*enqueueTask.*before the final one/,
  );
});
