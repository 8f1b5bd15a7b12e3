/** Tasks from any node of a tree, in virtual time. */
import { expect, test } from "vitest";
import { tasks } from "../../src/services.js";
import { gate } from "../tree/node/kit.js";
import { ENGINES } from "../coordination/engines.js";
import { hostedTree } from "../coordination/kit.js";

test.for(ENGINES)("$name: a task goes to a worker that has its handler, and its result comes back", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine });
  await world.settle(tasks(a).work({ add: ({ input }) => (input as number[]).reduce((sum, each) => sum + each, 0) }));
  const { result, obstacle } = await world.settle(tasks(b).create({ type: "add", input: [1, 2] }));
  expect([await world.settle(result), obstacle]).toEqual([3, null]);
  const own = await world.settle(tasks(shop).create({ type: "add", input: [3, 4] }));
  expect(await world.settle(own.result)).toBe(7);
  await world.end(a, b);
  await world.end(shop);
});

test.for(ENGINES)("$name: a killed worker's task goes to another one, and no attempt is counted", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine });
  const begun: string[] = [];
  const work = (name: string, result: Promise<string>) =>
    tasks(name === "a" ? a : b).work({
      wait: async ({ attempt }) => {
        begun.push(`${name} ${attempt}`);
        return result;
      },
    });
  await world.settle(work("a", new Promise(() => {})));
  const { id, result } = await world.settle(tasks(shop).create<string>({ type: "wait" }));
  await world.until(() => begun.length === 1);
  await world.settle(work("b", Promise.resolve("done")));
  world.kill(a);
  expect(await world.settle(result)).toBe("done");
  expect(begun).toEqual(["a 1", "b 1"]);
  expect(await world.settle(tasks(shop).explain(id))).toMatchObject({
    interruptions: 1,
    attempts: 0,
    worker: "shop.b",
  });
  await world.end(b);
  await world.end(shop);
});

test.for(ENGINES)(
  "$name: a failed attempt is followed by another worker's; a last one leaves the task dead, until it is redriven",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const tried: string[] = [];
    let isBroken = true;
    for (const node of [a, b]) {
      const handler = (): string => {
        tried.push(node.path);
        if (isBroken) throw new Error("no disk");
        return "resized";
      };
      await world.settle(tasks(node).work({ resize: handler }));
    }
    const { id, result } = await world.settle(tasks(shop).create({ type: "resize", retry: { maxAttempts: 2 } }));
    expect(await world.failure(result)).toMatchObject({
      code: "TASK_FAILED",
      state: "dead",
      message: expect.stringContaining("attempt 2 failed: no disk"),
    });
    expect(tried.toSorted()).toEqual(["shop.a", "shop.b"]);
    const { failures } = await world.settle(tasks(shop).explain(id));
    expect(failures.map(({ worker, message }) => [worker, message])).toEqual(tried.map((path) => [path, "no disk"]));
    isBroken = false;
    await world.settle(tasks(b).redrive(id));
    const again = await world.settle(tasks(shop).create({ type: "resize", id }));
    expect([again.isNew, await world.settle(again.result)]).toEqual([false, "resized"]);
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)("$name: whoever cancels a task ends its handler by the signal, from any node", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine });
  const begun = gate();
  const ended = gate<unknown>();
  const handler = async ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
    begun.open();
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
    ended.open(signal.reason);
  };
  const worker = await world.settle(tasks(a).work({ wait: handler }));
  const { id, result } = await world.settle(tasks(shop).create({ type: "wait" }));
  await world.settle(begun.opened);
  expect(await world.settle(tasks(b).cancel(id, "not needed"))).toBe("cancelled");
  expect(await world.settle(ended.opened)).toMatchObject({ code: "TASK_REVOKED", task: id });
  expect(await world.failure(result)).toMatchObject({
    state: "cancelled",
    message: expect.stringContaining("shop.b cancelled it: not needed"),
  });
  await world.until(() => worker.running === 0);
  expect(await world.settle(tasks(b).cancel(id))).toBe("cancelled");
  await world.end(a, b);
  await world.end(shop);
});

test.for(ENGINES)("$name: of several that claim a task one has it; what it does not end goes back", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine });
  const workers = [];
  for (const node of [a, b]) workers.push(await world.settle(tasks(node).work({}, { types: ["review"] })));
  const { id, result } = await world.settle(tasks(shop).create({ type: "review", input: "#1" }));
  const claims = await world.settle(Promise.all(workers.map((worker) => worker.claim(id))));
  const claim = claims.find((each) => each !== null);
  expect([claims.filter((each) => each === null).length, claim?.input]).toEqual([1, "#1"]);
  const next = workers[claims[0] === null ? 0 : 1]?.next();
  await world.settle(claim?.release() ?? Promise.resolve());
  const taken = await world.settle(next ?? Promise.reject(new Error("nobody asked")));
  expect(taken.token).toBeGreaterThan(claim?.token ?? Infinity);
  await world.settle(taken.complete("good"));
  expect(await world.settle(result)).toBe("good");
  expect(await world.failure(taken.complete("bad"))).toMatchObject({ reason: "STALE_TOKEN" });
  await world.end(a, b);
  await world.end(shop);
});

test.for(ENGINES)("$name: a task that is pushed goes to the named worker alone", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine });
  for (const node of [a, b]) await world.settle(tasks(node).work({ who: () => node.path }, { slots: 2 }));
  for (const path of ["shop.b", "shop.b", "shop.a"]) {
    const { result } = await world.settle(tasks(shop).push(path, { type: "who" }));
    expect(await world.settle(result)).toBe(path);
  }
  expect(await world.failure(tasks(shop).push("shop.c", { type: "who" }))).toMatchObject({ reason: "UNKNOWN_WORKER" });
  expect(await world.failure(tasks(shop).push("shop.a", { type: "x" }))).toMatchObject({ reason: "NO_HANDLER" });
  await world.end(a, b);
  await world.end(shop);
});

test.for(ENGINES)(
  "$name: a worker that stood still for longer than its lease ends what it had, and works again",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine, leaseMs: 5_000 });
    const ran: string[] = [];
    const work = (node: typeof a) =>
      tasks(node).work({
        wait: async ({ signal }) => {
          ran.push(node.path);
          if (ran.length > 1) return node.path;
          return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason as Error)));
        },
      });
    await world.settle(work(a));
    const { result } = await world.settle(tasks(shop).create({ type: "wait" }));
    await world.until(() => ran.length === 1);
    await world.settle(work(b));
    world.processOf(a).stop();
    expect(await world.settle(result)).toBe("shop.b");
    world.processOf(a).continue();
    await world.end(b);
    const later = await world.settle(tasks(shop).create({ type: "wait" }));
    expect(await world.settle(later.result)).toBe("shop.a");
    await world.end(a);
    await world.end(shop);
  },
);
