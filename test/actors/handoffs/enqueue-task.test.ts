/** `enqueueTask` creates a task exactly once with its step, and the actor does not wait for it. */
import { expect, it } from "vitest";
import { createActor, createMachine, enqueueActions, setup } from "xstate";
import { z } from "zod";
import { actorKind, actors, enqueueTask } from "../../../src/actors.js";
import { operation } from "../../../src/index.js";
import { task, tasks } from "../../../src/services.js";
import { testActor } from "../../../src/testing/index.js";
import { Cluster, range } from "../cluster/kit.js";
import { startShop } from "./shop.js";

type Shop = Awaited<ReturnType<typeof startShop>>;

async function statesOf({ cluster, queue }: Shop, type = "newsletter"): Promise<readonly string[]> {
  return (await cluster.settle(queue.list({ type }))).map(({ state }) => state);
}

/** Freezes the root, and returns a function that enqueues at the host, which commits steps without the root. */
async function stallRoot({ cluster, world, hostName }: Shop, ms: number): Promise<(event: object) => Promise<unknown>> {
  const orders = actors(world.node(hostName())).of("order");
  await cluster.settle(orders.create("o"));
  world.host("shop").pause(ms);
  return (event) => cluster.settle(orders.send("o", { type: "enqueue", ms: 0, ...event }));
}

it("creates tasks from a final state and a child machine, and keeps them when the actor's id is used again", async () => {
  const email = task("email", operation<{ text: "child" | "final" }, void>());
  const child = createMachine({
    entry: enqueueActions(({ enqueue }) => enqueue(enqueueTask(email, { text: "child" }))),
  });
  const machine = setup({
    actors: { child },
    actions: { mail: enqueueTask(email, () => ({ text: "final" })) },
  }).createMachine({
    initial: "open",
    states: { open: { invoke: { src: "child" }, on: { close: "closed" } }, closed: { type: "final", entry: "mail" } },
  });
  const kind = actorKind("order", machine);
  const cluster = new Cluster();
  const host = await cluster.host("a", [kind]);
  const orders = actors(host).of(kind);
  for (const _ of range(2)) {
    await cluster.settle(orders.create("o"));
    await cluster.settle(orders.send("o", { type: "close" }));
    await cluster.settle(orders.delete("o"));
  }
  const sent: string[] = [];
  await cluster.settle(tasks(host).work(email.handler(({ input }) => void sent.push(input.text))));
  await cluster.world.run(5_000);
  expect(sent).toEqual(["child", "final", "child", "final"]);
});

it.for([0, 2, 5, 50])("runs each task once if the host is killed %i ms after the steps", async (afterMs) => {
  const shop = await startShop({ tasks: { endedMax: 1 } });
  await Promise.all(range(5).map(() => shop.send({ type: "enqueue", src: "task", ms: 0 })));
  await shop.world.run(afterMs);
  shop.world.kill(shop.hostName());
  await shop.startHost();
  await shop.world.run(30_000);
  expect([shop.state.started.length, new Set(shop.state.started).size]).toEqual([5, 5]);
});

it("does not repeat a task whose record is gone when a backup brings its outbox back", async () => {
  const shop = await startShop({ tasks: { endedMs: 1_000 } });
  const enqueue = await stallRoot(shop, 500);
  await enqueue({ src: "task" });
  expect(shop.state.started).toEqual([]);
  const restore = shop.backUp();
  await shop.world.run(10_000);
  await shop.stopHost();
  await restore();
  await shop.startHost();
  await shop.world.run(10_000);
  expect([await statesOf(shop, "charge"), shop.state.started.length]).toEqual([[], 1]);
});

it("lets other types pass one that has filled the queue, also after a move", async () => {
  const shop = await startShop({ tasks: { tasksMax: 4, reserveMax: 4 } });
  for (const _ of range(8)) await shop.send({ type: "enqueue", src: "mail", ms: 0 });
  await shop.send({ type: "enqueue", src: "task", ms: 0, options: { id: "urgent" } });
  await shop.world.run(5_000);
  expect([shop.state.started, (await statesOf(shop)).length]).toEqual([["urgent"], 4]);
  await shop.cluster.settle(shop.queue.delete("urgent"));
  await shop.stopHost();
  await shop.startHost();
  await shop.cluster.settle(shop.queue.work({ newsletter: () => {} }));
  await shop.world.run(30_000);
  expect([shop.state.started, await statesOf(shop)]).toEqual([["urgent"], range(8).map(() => "completed")]);
});

it("is not delayed by held results", async () => {
  const shop = await startShop({ host: { heldResultsMax: 1 } });
  await shop.send({ type: "bare", src: "picky", ms: 0 });
  await shop.world.run(3_000);
  for (const id of range(40)) await shop.send({ type: "enqueue", src: "task", ms: 0 }, `o-${id}`);
  await shop.world.run(1_000);
  expect((await shop.cluster.settle(shop.orders.get("o")))?.status).toBe("paused");
  expect(shop.state.started).toHaveLength(40);
});

it("counts delayMs and waitMs from the step, and keeps a date, when the task arrives late", async () => {
  const shop = await startShop();
  const enqueue = await stallRoot(shop, 2_000);
  const stepMs = shop.worker.clock.wallNow();
  const all = {
    delayed: { delayMs: 60_000 },
    dated: { runAt: stepMs + 60_000 },
    over: { waitMs: 500 },
    short: { waitMs: 4_000 },
  };
  for (const [id, options] of Object.entries(all)) await enqueue({ src: "mail", options: { id, ...options } });
  const explain = (id: string) => shop.cluster.settle(shop.queue.explain(id));
  await shop.world.run(3_000);
  for (const id of ["delayed", "dated"])
    expect(Math.abs(Number((await explain(id)).dueMs) - stepMs - 60_000)).toBeLessThan(100);
  expect([(await explain("over")).state, (await explain("short")).state]).toEqual(["expired", "waiting"]);
  await shop.world.run(1_500);
  expect((await explain("short")).state).toBe("expired");
});

it("honours id, idempotencyKey and debounce", async () => {
  const shop = await startShop();
  const all = [{ id: "one" }, { idempotencyKey: "key" }, { debounce: { key: "key", delayMs: 1_000 } }];
  for (const options of [...all, ...all]) await shop.send({ type: "enqueue", src: "task", ms: 0, options });
  await shop.world.run(5_000);
  expect(shop.state.started).toHaveLength(3);
});

it("keeps a task that the queue rejects as a dead one, which can be retried", async () => {
  const shop = await startShop();
  await shop.cluster.settle(shop.queue.create({ type: "other", id: "taken" }));
  await shop.send({ type: "enqueue", src: "mail", ms: 0, options: { ifUnrunnable: "refuse" } });
  await shop.send({ type: "enqueue", src: "mail", ms: 0, options: { id: "taken" } });
  await shop.send({ type: "enqueue", src: "mail", ms: "x".repeat(70_000) });
  await shop.world.run(1_000);
  const dead = await shop.cluster.settle(shop.queue.list({ state: "dead" }));
  const explained = await shop.cluster.settle(Promise.all(dead.map(({ id }) => shop.queue.explain(id))));
  expect(explained.map(({ explanation }) => explanation).join("\n")).toMatch(
    /worker.*\n.*the type other\n.*valueBytesMax/,
  );
  await shop.cluster.settle(shop.queue.redriveMany());
  expect((await statesOf(shop)).toSorted()).toEqual(["dead", "waiting", "waiting"]);
});

it("fails the step for invalid input or options, even in a child whose errors are handled", async () => {
  const email = task("email", operation({ input: z.string(), output: z.void() }));
  const enqueue = enqueueTask(
    email,
    ({ event }) => event["input"].to,
    ({ event }) => event["input"].options,
  );
  const machine = createMachine({
    initial: "idle",
    states: {
      idle: { on: { go: "busy" } },
      busy: { invoke: { src: createMachine({ entry: enqueue }), input: ({ event }) => event, onError: "idle" } },
    },
  });
  const kind = actorKind("order", machine);
  const cluster = new Cluster();
  const host = await cluster.host("a", [kind]);
  const orders = actors(host).of(kind);
  await cluster.settle(orders.create("o"));
  const go = (to: unknown, options: object) => cluster.settle(orders.send("o", { type: "go", to, options }));
  await expect(go(1, {})).rejects.toThrow("valid for the task email");
  await expect(go("ann", { priority: 10 })).rejects.toThrow("priority must be");
  await expect(go("ann", { transaction: {} })).rejects.toThrow("transaction");
  await go("ann", {});
  await cluster.world.run(1_000);
  expect(await cluster.settle(tasks(host).list())).toHaveLength(1);
  expect(() => enqueueTask(email, "ann", { priority: 10 })).toThrow("priority must be");
  expect(() => enqueueTask("email" as never, "ann")).toThrow("task must be");
});

const email = task("email", operation<string, void>());
const mailer = createMachine({ on: { mail: { actions: enqueueTask(email, "ann") } } });

it("cannot be hosted under a root without a queue", async () => {
  const cluster = new Cluster({ isHosting: false });
  await expect(cluster.host("a", [actorKind("mailer", mailer)])).rejects.toMatchObject({ code: "NOT_HOSTED" });
});

it("throws on plain XState, and works under testActor", async () => {
  const errors: unknown[] = [];
  const actor = createActor(mailer);
  actor.subscribe({ error: (error) => errors.push(error) });
  actor.start().send({ type: "mail" });
  expect(String(errors[0])).toContain("enqueueTask works only as an action of a durable actor's machine");
  await testActor(actorKind("mailer", mailer), { events: [{ type: "mail" }] });
});
