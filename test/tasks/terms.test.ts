/** What a task's options and the board's limits bring about, on every engine. */
import { expect, test } from "vitest";
import { type RunningTask, type TaskOptions, tasks } from "../../src/services.js";
import { forever, gate } from "../tree/node/kit.js";
import { ENGINES } from "../coordination/engines.js";
import { hostedTree } from "../coordination/kit.js";

test.for(ENGINES)("$name: the most urgent task goes first, and waiting makes urgent", async (engine) => {
  const { world, shop, a } = await hostedTree({ engine, tasks: { ageingMs: 100 } });
  const create = (id: string, priority: number) => world.settle(tasks(shop).create({ type: "t", id, priority }));
  await create("old", 0);
  await world.run(500);
  const { result } = await create("plain", 2);
  await create("urgent", 9);
  const order: string[] = [];
  await world.settle(tasks(a).work({ t: ({ id }) => void order.push(id) }));
  await world.settle(result);
  expect(order).toEqual(["urgent", "old", "plain"]);
});

test.for(ENGINES)("$name: preferences choose the worker; costs and limits by key hold others back", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine });
  const { opened, open } = gate();
  await world.settle(tasks(a).work({ t: () => opened }, { slots: 2 }));
  await world.settle(tasks(b).work({ t: () => opened }, { slots: 2, capabilities: ["gpu"] }));
  const limit = { key: "tenant", max: 1 };
  const wishes: Record<string, Partial<TaskOptions>> = {
    preferring: { prefers: ["gpu"], limit },
    limited: { limit },
    costly: { cost: 2 },
    tooCostly: { cost: 2 },
  };
  const created = Object.entries(wishes).map(([id, wish]) => tasks(shop).create({ ...wish, type: "t", id }));
  const results = (await world.settle(Promise.all(created))).map(({ result }) => result);
  expect(await world.settle(tasks(shop).list())).toMatchObject([
    { id: "preferring", state: "running", worker: "shop.b" },
    { id: "limited", state: "limited" },
    { id: "costly", state: "running", worker: "shop.a" },
    { id: "tooCostly", state: "waiting" },
  ]);
  open();
  await world.settle(Promise.all(results));
});

// The worker showed no failure, and was never `failing`.
test.for(ENGINES)("$name: attempts that exceed timeoutMs fail, and count against their worker", async (engine) => {
  const { world, shop, a } = await hostedTree({ engine });
  const hang = ({ signal }: RunningTask) => new Promise((_, reject) => signal.addEventListener("abort", reject));
  await world.settle(tasks(a).work({ hang }));
  const { result } = await world.settle(
    tasks(shop).create({ type: "hang", timeoutMs: 100, retry: { initialDelayMs: 10 } }),
  );
  expect(String(await world.failure(result))).toContain("attempt 3 failed: it took longer than 100 ms");
  expect(await world.settle(tasks(shop).worker("shop.a"))).toMatchObject({ failed: 3, health: "failing" });
});

test.for(ENGINES)("$name: a task that kills its workers is dead, and is forgotten in time", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine, tasks: { interruptionsMax: 1, deadMs: 2_000 } });
  for (const node of [a, b]) await world.settle(tasks(node).work({ poison: () => (world.kill(node), forever()) }));
  const { id, result } = await world.settle(tasks(shop).create({ type: "poison" }));
  expect(String(await world.failure(result))).toContain("its worker ended 2 times while it ran");
  expect(await world.settle(tasks(shop).explain(id))).toMatchObject({ state: "dead", attempts: 0 });
  await world.run(2_100);
  expect(await world.failure(tasks(shop).explain(id))).toMatchObject({ reason: "UNKNOWN_TASK" });
});

// A creation that was repeated, as after a timeout, said that somebody could.
test("a task that exists says why nobody can run it, as long as it needs a worker", async () => {
  const { world, shop } = await hostedTree();
  const create = () => world.settle(tasks(shop).create({ type: "t", id: "one" }));
  await create();
  expect(await create()).toMatchObject({ isNew: false, obstacle: "no worker in the tree handles t: register one" });
  await world.settle(tasks(shop).cancel("one"));
  expect(await create()).toMatchObject({ isNew: false, obstacle: null });
});

// The time ran out before the lease did, and the task was dead.
test("a worker that dies costs no attempt, also of a task with timeoutMs", async () => {
  const { world, shop, a, b } = await hostedTree();
  await world.settle(tasks(a).work({ t: () => (world.kill(a), forever()) }));
  const { id, result } = await world.settle(
    tasks(shop).create({ type: "t", timeoutMs: 1_000, retry: { maxAttempts: 1 } }),
  );
  await world.settle(tasks(b).work({ t: () => "done" }));
  await world.run(2_000);
  const { explanation } = await world.settle(tasks(shop).explain(id));
  expect(explanation).toContain("its time limit of 1 s is over, but the worker does not answer");
  expect(await world.settle(result)).toBe("done");
  expect(await world.settle(tasks(shop).explain(id))).toMatchObject({ attempts: 0, interruptions: 1 });
});
