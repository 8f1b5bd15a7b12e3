/** An actor that runs late applies its timers, results and posts in the order of their times. */
import { afterEach, describe, expect, it, vi } from "vitest";
import { RemoteBoard } from "../../../src/tasks/client/task-board.js";
import { range } from "../cluster/kit.js";
import { LIMIT_MS, SERVICES, startShop } from "./shop.js";

type Shop = Awaited<ReturnType<typeof startShop>>;

/** Each keeps the actor from running, and returns what ends that. */
const DELAYS: Readonly<Record<string, (shop: Shop) => Promise<() => unknown>>> = {
  "its host was down": async ({ stopHost, startHost }) => {
    await stopHost();
    return startHost;
  },
  "it was paused": async ({ cluster, orders, post, state, world }) => {
    state.isBroken = true;
    post({ type: "note", what: "failing" });
    await world.run(1_000);
    expect((await cluster.settle(orders.get("o")))?.status).toBe("paused");
    return () => cluster.settle(orders.resume("o", { discard: true }));
  },
};

describe.for(Object.keys(DELAYS))("when %s", (cause) => {
  async function race(type: string, arrivalMs: number): Promise<unknown> {
    const shop = await startShop();
    await shop.send({ type, ms: arrivalMs });
    await shop.world.run(1_000);
    const goOn = await DELAYS[cause]?.(shop);
    await shop.world.run(arrivalMs);
    if (type === "post") shop.post({ type: "paid" });
    await shop.world.run(LIMIT_MS);
    await goOn?.();
    return await shop.seen();
  }

  it.for(SERVICES)("a %s that has ended before the deadline wins", async (type) => {
    expect(await race(type, 5_000)).toEqual(["done"]);
  });

  it.for(SERVICES)("a %s that has ended after the deadline loses", async (type) => {
    expect(await race(type, LIMIT_MS + 1_000)).toEqual(["timeout"]);
  });

  it("a post wins only if it was made before the deadline", async () => {
    expect(await race("post", 5_000)).toEqual(["paid"]);
    expect(await race("post", LIMIT_MS + 1_000)).toEqual(["timeout", "paid"]);
  });

  it("results, posts and timers keep their order among each other", async () => {
    const shop = await startShop();
    await shop.send({ type: "post" });
    await shop.send({ type: "spawn", src: "task", ms: 12_000 });
    await shop.send({ type: "spawn", src: "run", ms: 4_000 });
    await shop.world.run(1_000);
    const goOn = await DELAYS[cause]?.(shop);
    for (const what of ["first", "second", "third"]) {
      await shop.world.run(7_000);
      shop.post({ type: "note", what });
    }
    shop.state.isBroken = false;
    await goOn?.();
    expect(await shop.seen()).toEqual(["run", "first", "task", "second", "timeout", "third"]);
  });
});

it("applies a post that the poll has not found by the deadline", async () => {
  const { post, seen, send, world } = await startShop();
  await send({ type: "post" });
  await world.run(LIMIT_MS - 30);
  post({ type: "paid" });
  expect(await seen()).toEqual(["paid"]);
});

it("applies a post that is in time behind more posts than the actor's row holds", async () => {
  const shop = await startShop({ kind: { maxSnapshotBytes: 2_000 } });
  await shop.send({ type: "post" });
  const goOn = await DELAYS["it was paused"]?.(shop);
  for (const _ of range(300)) shop.post({ type: "unknown" });
  shop.post({ type: "paid" });
  await shop.world.run(LIMIT_MS);
  await goOn?.();
  expect(await shop.seen()).toEqual(["paid"]);
});

it("lets a caller's event wait for the result and the timer that precede it", async () => {
  const shop = await startShop();
  await shop.send({ type: "task", ms: 5_000 });
  await shop.world.run(1_000);
  const goOn = await DELAYS["it was paused"]?.(shop);
  shop.state.isBroken = false;
  await shop.world.run(LIMIT_MS);
  await Promise.all([goOn?.(), shop.cluster.settle(shop.orders.send("o", { type: "note", what: "late" }))]);
  expect(await shop.seen()).toEqual(["done", "late"]);
});

describe("while the queue does not answer", () => {
  /** Returns after the deadline, with a task that has ended long before it. */
  async function startCutOff(): Promise<{ readonly shop: Shop; readonly answer: () => void }> {
    const shop = await startShop();
    await shop.send({ type: "task", ms: 5_000 });
    await shop.world.run(1_000);
    const ask = Reflect.get(RemoteBoard.prototype, "ask");
    let answer = (): void => {};
    const answers = new Promise<void>((resolve) => (answer = resolve));
    vi.spyOn(RemoteBoard.prototype, "ask").mockImplementation(async function (this: RemoteBoard, ...args) {
      await answers;
      return await ask.apply(this, args);
    });
    await shop.world.run(LIMIT_MS + 2_000);
    return { shop, answer };
  }

  afterEach(() => void vi.restoreAllMocks());

  it("the timer waits, the actor can be read, and explain says why", async () => {
    const { shop, answer } = await startCutOff();
    const { summary } = await shop.cluster.settle(shop.orders.explain("o"));
    expect(summary).toMatch(/wait for up to 2\d s more.*results of its tasks are unread/);
    expect(await shop.seen(15_000)).toEqual([]);
    answer();
    expect(await shop.seen()).toEqual(["done"]);
  });

  it("the timer fires after 30 s, with a warning", async () => {
    const { shop } = await startCutOff();
    expect([await shop.seen(30_000), shop.warnings("actor.orderUnknown")]).toEqual([["timeout"], 1]);
  });
});
