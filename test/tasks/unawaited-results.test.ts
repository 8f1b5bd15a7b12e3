/** A producer does not keep the results that it has dropped (TF2). */
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test, vi } from "vitest";
import { tasks } from "../../src/services.js";
import { FollowedTasks } from "../../src/tasks/creator/followed-tasks.js";
import { hostedTree } from "../coordination/kit.js";

test("a dropped result is freed, and a kept or awaited one still settles", async () => {
  const { world, shop, a } = await hostedTree();
  const create = (type: string, input?: string) => tasks(shop).create({ type, input });
  await world.settle(Promise.all(Array.from({ length: 1_024 }, () => create("backlog"))));
  const seen: unknown[] = [];
  const dropped = await world.settle(create("echo", "dropped").then(({ result }) => new WeakRef(result)));
  await world.settle(create("echo", "then").then(({ result }) => void result.then((value) => seen.push(value))));
  await world.settle(create("echo", "await").then(({ result }) => void (async () => seen.push(await result))()));
  const kept = await world.settle(create("echo", "kept"));

  const forget = vi.spyOn(FollowedTasks.prototype, "forget");
  await setImmediate();
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as () => void)();
  expect(dropped.deref()).toBeUndefined();
  await expect.poll(() => forget.mock.calls.length).toBe(1);
  forget.mockRestore();

  await world.settle(tasks(a).work({ echo: ({ input }) => input }));
  await world.settle(tasks(a).result(kept.id));
  expect([await world.settle(kept.result), seen]).toEqual(["kept", ["then", "await"]]);
});
